// A condition as rows in all/any groups, for journeys and audiences. The expression is the only state.
import type { ComponentType } from "react";
import {
  type Condition,
  type ConditionGroup,
  type HistoryCondition,
  type Operator,
  type FieldCondition,
  canIncludeMissing,
  emailVerbs,
  isField,
  matchesUntracked,
  operandKindOf,
  operatorLabels,
  parseCondition,
  parseMembership,
} from "../../document/condition";
import { negatedOperators } from "../../document/caseless-tests";
import { blankHistoryCondition, blankRow, isAmbiguous, printCondition } from "../../document/condition-edit";
import { isDateOperator } from "../../document/date-tests";
import { withKnownSpelling } from "../../document/field-spelling";
import { type FieldType, editRow } from "../../document/field-types";
import {
  type ComparisonOperator,
  type MeasureCondition,
  blankMeasure,
  comparisonOperators,
  parseMeasure,
  printMeasure,
} from "../../document/measure";
import { parsePurchaseField } from "../../document/purchases";
import { canIgnoreCase, withDefaultOptions } from "../../document/row-options";
import { validateSignalType } from "../../document/signal-type";
import {
  type SubscriberCondition,
  parseSubscriberCondition,
  printSubscriberCondition,
} from "../../document/subscriber-tests";
import { Button, IconButton } from "../button";
import { type Choice, Combobox } from "../combobox";
import { Checkbox } from "../field";
import { type FieldGroup, fieldChoices, groupFields } from "../field-picker";
import { Icon } from "../icon";
import { DurationInput, CommittingInput, SIGNAL_PLACEHOLDER, Select, controlClass } from "./controls";
import { OperatorSelect } from "./operator-select";
import { PurchaseFields, blankPurchaseRow } from "./purchase-fields";
import style from "./rows.module.css";
import { SubscriberFields } from "./subscriber-fields";
import { ValueInput, checkNumber } from "./value-input";

/** What a bare field name refers to: a property of the signal, or an attribute of the customer. */
export type FieldScope = "signal.data" | "customer";

/** What the rows suggest, and which kinds they offer. */
export interface ConditionVocabulary {
  fields: readonly string[];
  signals: readonly Choice[];
  /** The properties of each signal type. */
  properties: ReadonlyMap<string, readonly string[]>;
  /** Values to suggest for a field. */
  values: ReadonlyMap<string, readonly string[]>;
  /** A field's type, if it is known. A property's type can differ between signals. */
  typeOf: (field: string, signals?: readonly string[]) => FieldType | undefined;
  /** The fields of a journey's signals, which are offered first. */
  signalFields?: readonly FieldGroup[];
  /** A journey's variables. */
  variables?: readonly string[];
  /** The names and titles of the audiences that a journey can test. */
  audiences?: readonly (readonly [string, string])[];
  /** The filters and titles of the emails that a row can choose from. */
  emails?: readonly (readonly [string, string])[];
  /** `emails` are a journey's own. A row about one of them covers the customer's run, instead of a period. */
  hasOwnEmails?: boolean;
  /** Chooses among the links of one of `emails`. */
  LinkSelect?: ComponentType<{ email: string; value: string; choose: (filter: string) => void }>;
  /** Tags to suggest. Without them, no tag rows are offered. */
  tags?: readonly string[];
  /** The IDs and titles of the topics that an audience can test. */
  testableTopics?: readonly (readonly [string, string])[];
  /** Offers conditions on the customer's orders. */
  purchases?: boolean;
  /** Offers counts and sums, which only audiences have. */
  measures?: boolean;
  /** The condition cannot read the current time, because nothing would evaluate it again. */
  timeless?: boolean;
}

interface RowEditorProps<T> {
  item: T;
  subject: FieldScope;
  known: ConditionVocabulary;
  change: (item: Condition, join?: boolean) => void;
}

const expressionCondition = (source: string): Condition => ({ kind: "expression", source });
const newSubscriberRow = (call: SubscriberCondition["call"], name = "", negated = false) =>
  expressionCondition(printSubscriberCondition({ call, name, negated }));
const isUntouchedRow = (item: Condition) => printCondition(item) === printCondition(blankRow);

interface FieldInputProps extends Omit<RowEditorProps<string>, "change"> {
  label: string;
  commit: (field: string) => void;
}

function FieldInput({ item: field, subject, known, label, commit }: FieldInputProps) {
  const { fields, variables, signalFields = [] } = known;
  const qualifyFieldName = (name: string) => {
    if (name === "" || /[.[]/.test(name) || fields.includes(name)) return name;
    if (subject === "customer" && variables?.includes(name)) return `vars.${name}`;
    return withKnownSpelling(`${subject}.${name}`, fields);
  };
  const groups = groupFields(fields, known.values);
  const isOfSubject = ({ name }: FieldGroup) => name === (subject === "customer" ? "Customer" : "Signal");
  return (
    <Combobox
      className={`${controlClass} ${style.lead}`}
      aria-label={label}
      placeholder="Search for a field"
      value={field}
      choices={fieldChoices([...signalFields, ...groups.filter(isOfSubject), ...groups])}
      toValue={qualifyFieldName}
      validate={(name) =>
        name === "" || isField(name)
          ? undefined
          : "Enter only the field’s name, using letters, digits, underscores and dots."
      }
      choose={commit}
    />
  );
}

const allOperators = Object.keys(operatorLabels) as Operator[];
const timeIndependentOperators = allOperators.filter((one) => !isDateOperator(one) || operandKindOf(one) === "day");

function RowFields({ item: row, subject, known, change }: RowEditorProps<FieldCondition>) {
  const ofOrders = parsePurchaseField(row.field);
  if (ofOrders) {
    const { measures = false, timeless = false } = known;
    return <PurchaseFields row={row} field={ofOrders} hasPeriods={measures} timeless={timeless} change={change} />;
  }

  const type = known.typeOf(row.field);
  const offered = known.timeless ? timeIndependentOperators : allOperators;
  const update = (parts: Partial<FieldCondition>, join?: boolean) => {
    const edited = editRow(row, parts, known.typeOf(parts.field ?? row.field), offered);
    change(withDefaultOptions(row, edited, known.typeOf), join);
  };
  // A tag row matches whole tags, whether they are stored as a list or as text.
  const setField = (field: string) => {
    if (field === row.field) return;
    const testsTag = field === "customer.tags" && ["value", "text"].includes(operandKindOf(row.operator));
    if (known.tags && testsTag) change(newSubscriberRow("has_tag", row.value, negatedOperators.includes(row.operator)));
    else update({ field });
  };
  return (
    <>
      <FieldInput label="Field" item={row.field} subject={subject} known={known} commit={setField} />
      <OperatorSelect
        operator={row.operator}
        offered={offered}
        type={type}
        choose={(operator) => update({ operator })}
      />
      <ValueInput row={row} examples={known.values.get(row.field)} commit={(value, join) => update({ value }, join)} />
      <div className={style.options}>
        {(row.ignoresCase || canIgnoreCase(row, type)) && (
          <Checkbox
            label="Ignore letter case"
            checked={row.ignoresCase ?? false}
            onChange={({ target }) => update({ ignoresCase: target.checked })}
          />
        )}
        {canIncludeMissing(row) && (
          <Checkbox
            label="Include customers without a value"
            checked={row.includesMissing ?? false}
            onChange={({ target }) => update({ includesMissing: target.checked })}
          />
        )}
      </div>
      {type === "objects" && operandKindOf(row.operator) === "value" && (
        <p className={style.whole} role="status">
          Each item of this list has several fields, so no item ever equals this value.
        </p>
      )}
      {!known.measures && !type && isAmbiguous(row) && (
        <div className={style.whole}>
          <Checkbox
            label="This field holds text"
            hint="Its type is not known yet."
            checked={row.asText}
            onChange={({ target }) => update({ asText: target.checked })}
          />
        </div>
      )}
      {!known.measures && isAmbiguous(row) && editRow(row, {}, type, offered).asText !== row.asText && (
        <p className={style.whole} role="status">
          This field {row.asText ? "does not arrive" : "arrives"} as text, so it never equals this value.{" "}
          <Button small onClick={() => update({})}>
            Fix the condition
          </Button>
        </p>
      )}
    </>
  );
}

interface SignalInputProps {
  label: string;
  value: string;
  known: ConditionVocabulary;
  commit: (signal: string) => void;
}

const SignalInput = ({ label, value, known, commit }: SignalInputProps) => (
  <Combobox
    className={`${controlClass} ${style.lead}`}
    aria-label={label}
    placeholder={SIGNAL_PLACEHOLDER}
    value={value}
    choices={known.signals}
    toValue={String}
    validate={validateSignalType}
    choose={commit}
  />
);

function HistoryFields({ item, known, change }: RowEditorProps<HistoryCondition>) {
  const update = (parts: Partial<HistoryCondition>, join?: boolean) =>
    change({ ...item, ...parts, source: undefined }, join);
  return (
    <>
      <SignalInput label="Earlier signal" known={known} value={item.signal} commit={(signal) => update({ signal })} />
      <Select
        aria-label="Operator"
        className={`${controlClass} ${style.lead}`}
        value={String(item.happened)}
        options={[
          ["true", item.within === "" ? "happened" : "happened in the last"],
          ["false", item.within === "" ? "did not happen" : "did not happen in the last"],
        ]}
        choose={(next) => update({ happened: next === "true" })}
      />
      <DurationInput
        control={{ "aria-label": "In the last", placeholder: "Ever" }}
        label="In the last"
        text={item.within}
        commit={(within, join) => update({ within }, join)}
      />
    </>
  );
}

const emailOptions = [...emailVerbs].flatMap(([signal, [did = "", didNot = ""]]) => [
  [signal, did] as const,
  [`!${signal}`, didNot] as const,
]);

function EmailFields({ item, known, change }: RowEditorProps<HistoryCondition>) {
  const update = (parts: Partial<HistoryCondition>, join?: boolean) =>
    change({ ...item, ...parts, source: undefined }, join);
  return (
    <>
      <Select
        aria-label="Email activity"
        value={`${item.happened ? "" : "!"}${item.signal}`}
        options={emailOptions}
        choose={(next) => update({ signal: next.replace("!", ""), happened: !next.startsWith("!") })}
      />
      <Select
        aria-label="Email"
        className={`${controlClass} ${style.lead}`}
        value={item.email ?? ""}
        options={[["", "any email"], ...(known.emails ?? [])]}
        choose={(email) => update({ email, link: undefined, ...(known.hasOwnEmails && { within: "" }) })}
      />
      {item.within !== "" && <span className={style.word}>in the last</span>}
      {known.hasOwnEmails && item.email ? (
        <span className={style.word}>since they entered this journey</span>
      ) : (
        <DurationInput
          control={{ "aria-label": "In the last", placeholder: "Ever" }}
          label="In the last"
          text={item.within}
          commit={(within, join) => update({ within }, join)}
        />
      )}
      {item.signal === "email.clicked" && known.LinkSelect && (
        <div className={`${style.line} ${style.whole}`}>
          <span className={style.word}>on</span>
          <known.LinkSelect email={item.email ?? ""} value={item.link ?? ""} choose={(link) => update({ link })} />
        </div>
      )}
      {matchesUntracked(item) && ((known.emails && !known.hasOwnEmails) || item.onlyTracked) && (
        <div className={style.whole}>
          <Checkbox
            label="Only readers who were sent a tracked email"
            checked={item.onlyTracked ?? false}
            onChange={({ target }) => update({ onlyTracked: target.checked })}
          />
        </div>
      )}
    </>
  );
}

function MeasureFields({ item, known, change }: RowEditorProps<MeasureCondition>) {
  const update = (parts: Partial<MeasureCondition>, join?: boolean) =>
    change(expressionCondition(printMeasure({ ...item, ...parts })), join);
  const ofSignal = {
    subject: "signal.data",
    known: {
      ...known,
      fields: known.properties.get(item.signal) ?? [],
      timeless: true,
      typeOf: (field: string) => known.typeOf(field, [item.signal]),
    },
  } as const;
  return (
    <>
      <div className={`${style.line} ${style.whole}`}>
        <Select
          aria-label="Measure"
          value={item.sum === undefined ? "count" : "sum"}
          options={[
            ["count", "Count of"],
            ["sum", "Sum of"],
          ]}
          choose={(next) => update({ sum: next === "sum" ? "" : undefined })}
        />
        {item.sum !== undefined && (
          <>
            <FieldInput {...ofSignal} label="Property to add up" item={item.sum} commit={(sum) => update({ sum })} />
            <span className={style.word}>in</span>
          </>
        )}
        <SignalInput label="Signal" known={known} value={item.signal} commit={(signal) => update({ signal })} />
      </div>
      <span className={style.word}>in the last</span>
      <DurationInput
        control={{ "aria-label": "In the last" }}
        label="In the last"
        text={item.within}
        commit={(within, join) => update({ within }, join)}
      />
      <Select
        aria-label="Operator"
        className={`${controlClass} ${style.lead}`}
        value={item.operator}
        options={comparisonOperators.map((key) => [key, operatorLabels[key]])}
        choose={(next) => update({ operator: next as ComparisonOperator })}
      />
      <CommittingInput
        aria-label="Value"
        placeholder="Number"
        value={item.value}
        validate={checkNumber}
        commit={(value, join) => update({ value }, join)}
      />
      <GroupFields
        {...ofSignal}
        nested
        noun="signal filter"
        item={parseCondition(item.where)}
        change={(where, join) => update({ where: printCondition(where) }, join)}
      />
    </>
  );
}

/** A part of the condition that `parseCondition` has no row for. */
function ExpressionFields({ item: source, ...editing }: RowEditorProps<string>) {
  const { known, change } = editing;
  const measure = known.measures && parseMeasure(source);
  if (measure) return <MeasureFields {...editing} item={measure} />;

  const test = parseSubscriberCondition(source);
  if (test) {
    return (
      <SubscriberFields
        test={test}
        tags={known.tags}
        topics={known.testableTopics}
        write={(text, join) => change(expressionCondition(text), join)}
      />
    );
  }

  const membership = parseMembership(source);
  if (!membership || !known.audiences) {
    return (
      <CommittingInput
        code
        whole
        rows={2}
        aria-label="Expression"
        value={source}
        commit={(text) => change(expressionCondition(text))}
      />
    );
  }
  const write = (member: boolean, audience: string) =>
    change(expressionCondition(`${member ? "" : "!"}in_audience(${audience})`));
  return (
    <>
      <Select
        aria-label="Operator"
        value={String(membership.member)}
        options={[
          ["true", "Is in audience"],
          ["false", "Is not in audience"],
        ]}
        choose={(next) => write(next === "true", membership.audience)}
      />
      <Select
        aria-label="Audience"
        value={membership.audience}
        options={known.audiences}
        choose={(audience) => write(membership.member, audience)}
      />
    </>
  );
}

interface GroupFieldsProps extends RowEditorProps<ConditionGroup> {
  nested?: boolean;
  /** The word for a row in the label of the Add button. */
  noun?: string;
}

function GroupFields({ item: group, subject, known, change, nested, noun = "condition" }: GroupFieldsProps) {
  const { items, match } = group;
  // A row of another kind is often the whole condition, so it replaces the blank row that a condition starts with.
  const started = items.length === 1 && items.every(isUntouchedRow) ? [] : items;
  const renderAddButton = (what: string, item: Condition, kept = started) => (
    <Button small look="quiet" onClick={() => change({ ...group, items: [...kept, item] })}>
      <Icon name="plus" size={14} /> Add {what}
    </Button>
  );
  const ofCustomer = subject === "customer";
  return (
    <div className={style.conditions}>
      {items.length > 1 && (
        <Select
          aria-label="Match"
          data-secondary
          className={style.match}
          value={match}
          options={[
            ["all", "All of these are true"],
            ["any", "Any of these is true"],
          ]}
          choose={(next) => change({ ...group, match: next === "any" ? "any" : "all" })}
        />
      )}
      {items.map((item, index) => {
        const replace = (next: Condition, join?: boolean) => change({ ...group, items: items.with(index, next) }, join);
        const editing = { subject, known, change: replace };
        return (
          // Conditions have no identity other than their position.
          // oxlint-disable-next-line react/no-array-index-key
          <div
            key={index}
            className={style.condition}
            role="group"
            aria-label={`${item.kind === "group" ? "Group" : "Condition"} ${index + 1}`}
          >
            <div className={style.line}>
              {item.kind === "row" && <RowFields {...editing} item={item} />}
              {item.kind === "history" &&
                (emailVerbs.has(item.signal) ? (
                  <EmailFields {...editing} item={item} />
                ) : (
                  <HistoryFields {...editing} item={item} />
                ))}
              {item.kind === "group" && <GroupFields {...editing} nested item={item} />}
              {item.kind === "expression" && <ExpressionFields {...editing} item={item.source} />}
            </div>
            <IconButton
              small
              icon="close"
              label={item.kind === "group" ? "Remove group" : "Remove condition"}
              onClick={() => change({ ...group, items: items.toSpliced(index, 1) })}
            />
          </div>
        );
      })}
      <div className={style.line}>
        {renderAddButton(noun, blankRow, items)}
        {ofCustomer && known.tags && renderAddButton("tag condition", newSubscriberRow("has_tag"))}
        {ofCustomer &&
          !!known.testableTopics?.length &&
          renderAddButton("topic condition", newSubscriberRow("subscribed"))}
        {ofCustomer && known.purchases && renderAddButton("order condition", blankPurchaseRow)}
        {ofCustomer && renderAddButton("earlier signal", blankHistoryCondition)}
        {ofCustomer && renderAddButton("email activity", { ...blankHistoryCondition, signal: "email.sent" })}
        {ofCustomer &&
          known.measures &&
          renderAddButton("count or sum", expressionCondition(printMeasure(blankMeasure)))}
        {ofCustomer && !!known.audiences?.length && renderAddButton("audience", expressionCondition("in_audience()"))}
        {!nested &&
          items.length > 0 &&
          renderAddButton(
            "group",
            {
              kind: "group",
              match: match === "all" ? "any" : "all",
              items: [blankRow, blankRow],
            },
            items,
          )}
      </div>
    </div>
  );
}

export interface ConditionRowsProps {
  source: string;
  subject: FieldScope;
  known: ConditionVocabulary;
  /** `join` is true if the edit continues what was typed a moment ago. */
  change: (source: string, join?: boolean) => void;
}

export function ConditionRows({ source, subject, known, change }: ConditionRowsProps) {
  return (
    <div className={style.rows}>
      <GroupFields
        item={parseCondition(source)}
        subject={subject}
        known={known}
        change={(next, join) => change(printCondition(next), join)}
      />
    </div>
  );
}
