// A condition as rows in all/any groups, for journeys and audiences. The expression is the only state.
import { type ReactNode, useRef, useState } from "react";
import { flushSync } from "react-dom";
import { type Condition, type ConditionGroup, emailVerbs, parseCondition } from "../../document/condition";
import { blankRow, printCondition } from "../../document/condition-edit";
import { parseMeasure } from "../../document/measure";
import { Button, IconButton } from "../button";
import { Icon } from "../icon";
import { type FilterRowsProps, HistoryFields, MeasureFields } from "./activity-fields";
import { Select } from "./controls";
import { EmailFields } from "./email-fields";
import { ExpressionFields } from "./expression-fields";
import { FieldInput, FieldRowFields } from "./field-fields";
import {
  type ConditionOffer,
  groupOffers,
  listFilterOffers,
  listOffers,
  newFieldRow,
  qualifyFieldName,
} from "./offers";
import style from "./rows.module.css";
import type { ConditionVocabulary, FieldScope, RowEditorProps } from "./vocabulary";

const isUntouchedRow = (item: Condition) => printCondition(item) === printCondition(blankRow);

function RowFields({ item, ...editing }: RowEditorProps<Condition>) {
  if (item.kind === "group") return <GroupFields {...editing} isNested item={item} />;
  if (item.kind === "row") return <FieldRowFields {...editing} item={item} />;
  if (item.kind === "history") {
    if (emailVerbs.has(item.signal)) return <EmailFields {...editing} item={item} />;
    return <HistoryFields {...editing} item={item} FilterRows={FilterRows} />;
  }

  const measure = editing.known.isAudience && parseMeasure(item.source);
  if (measure) return <MeasureFields {...editing} item={measure} FilterRows={FilterRows} />;
  return <ExpressionFields {...editing} item={item.source} />;
}

interface RowFrameProps {
  number: number;
  isGroup?: boolean;
  remove: () => void;
  children: ReactNode;
}

const RowFrame = ({ number, isGroup, remove, children }: RowFrameProps) => (
  <div className={style.condition} role="group" aria-label={`${isGroup ? "Group" : "Condition"} ${number}`}>
    <div className={style.line}>{children}</div>
    <IconButton small icon="close" label={isGroup ? "Remove group" : "Remove condition"} onClick={remove} />
  </div>
);

interface RowListProps extends RowEditorProps<ConditionGroup> {
  /** The number of rows above this list. */
  offset?: number;
  /** Renders the picker that fills in an untouched row. */
  renderPicker?: (index: number) => ReactNode;
}

function RowList({ item: group, offset = 0, renderPicker, change, ...editing }: RowListProps) {
  const { items, match } = group;
  return (
    <>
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
      {items.map((item, index) => (
        // Conditions have no identity other than their position.
        // oxlint-disable-next-line react/no-array-index-key
        <RowFrame
          key={index}
          number={offset + index + 1}
          isGroup={item.kind === "group"}
          remove={() => change({ ...group, items: items.toSpliced(index, 1) })}
        >
          {renderPicker && isUntouchedRow(item) ? (
            renderPicker(index)
          ) : (
            <RowFields
              {...editing}
              item={item}
              change={(next, join) => change({ ...group, items: items.with(index, next) }, join)}
            />
          )}
        </RowFrame>
      ))}
    </>
  );
}

/** A rule's condition on its signal. Its rows come first, and its fields lead the list. */
export interface SignalFilter extends FilterRowsProps {
  /** For the element around its rows. */
  attributes: Record<`data-${string}`, string>;
}

interface GroupFieldsProps extends RowEditorProps<ConditionGroup> {
  isNested?: boolean;
  /** The word for a row in the label of the Add button. */
  noun?: string;
  filter?: SignalFilter;
}

/** Moves the focus to what a new row still needs. */
function focusRow(list: HTMLElement | null, number: number) {
  const rows = list?.querySelectorAll(`:scope > [role=group], :scope > [data-path] > [role=group]`);
  const controls = [...(rows?.[number - 1]?.querySelectorAll<HTMLInputElement>("input, select") ?? [])];
  (controls.find(({ value, tagName }) => tagName === "INPUT" && value === "") ?? controls[0])?.focus();
}

function GroupFields({ isNested, noun = "condition", filter, ...editing }: GroupFieldsProps) {
  const { item: group, subject, known, change } = editing;
  const { items } = group;
  const list = useRef<HTMLDivElement>(null);
  const [isAdding, setAdding] = useState(false);
  const ofFilter = parseCondition(filter?.source ?? "");
  const offset = ofFilter.items.length;

  /** `index` is that of an untouched row, or else the number of rows. */
  const renderPicker = (index: number) => {
    const ofSignal = filter ? listFilterOffers(filter.known) : [];
    const offers: ConditionOffer[] = [
      ...ofSignal,
      ...listOffers(subject, known).filter(({ value }) => !ofSignal.some((offer) => offer.value === value)),
      ...(isNested || items.every(isUntouchedRow) ? [] : groupOffers(group.match)),
    ];
    const add = (value: string) => {
      const offer = offers.find((one) => one.value === value);
      const isOfSignal = filter && (offer ? ofSignal.includes(offer) : value.startsWith("signal."));
      const row = offer?.condition ?? newFieldRow(value, isOfSignal ? filter.known : known);
      const hadFocus = list.current?.contains(document.activeElement);
      flushSync(() => {
        setAdding(false);
        if (!isOfSignal) return change({ ...group, items: items.toSpliced(index, 1, row) });

        filter.change(printCondition({ ...ofFilter, items: [...ofFilter.items, row] }));
        if (index < items.length) change({ ...group, items: items.toSpliced(index, 1) }, true);
      });
      if (hadFocus) focusRow(list.current, offset + (isOfSignal ? 0 : index) + 1);
    };
    // A bare name is the signal's if it has arrived with such a field.
    const toValue = (name: string) => {
      const property = filter && qualifyFieldName(name, "signal.data", filter.known);
      return ofSignal.find(({ value }) => value === property)?.value ?? qualifyFieldName(name, subject, known);
    };
    return (
      <FieldInput
        {...{ subject, known, toValue }}
        item=""
        placeholder={subject === "customer" ? "Search for a condition" : "Search for a field"}
        choices={offers}
        startsOpen={index === items.length}
        commit={add}
      />
    );
  };

  return (
    <div ref={list} className={style.conditions}>
      {filter && (
        <div className={style.conditions} {...filter.attributes}>
          <RowList
            item={ofFilter}
            subject="signal.data"
            known={filter.known}
            change={(next, join) => filter.change(printCondition(next), join)}
          />
        </div>
      )}
      {offset > 0 && items.length > 0 && <span className={style.word}>and</span>}
      <RowList {...editing} offset={offset} renderPicker={renderPicker} />
      {isAdding ? (
        <RowFrame number={offset + items.length + 1} remove={() => setAdding(false)}>
          {renderPicker(items.length)}
        </RowFrame>
      ) : (
        !items.some(isUntouchedRow) && (
          <div className={style.line}>
            <Button small look="quiet" onClick={() => setAdding(true)}>
              <Icon name="plus" size={14} /> Add {noun}
            </Button>
          </div>
        )
      )}
    </div>
  );
}

function FilterRows({ source, known, change }: FilterRowsProps) {
  return (
    <GroupFields
      isNested
      noun="filter"
      item={parseCondition(source)}
      subject="signal.data"
      known={known}
      change={(next, join) => change(printCondition(next), join)}
    />
  );
}

export interface ConditionRowsProps {
  source: string;
  subject: FieldScope;
  known: ConditionVocabulary;
  filter?: SignalFilter;
  /** `join` is true if the edit continues what was typed a moment ago. */
  change: (source: string, join?: boolean) => void;
}

export const ConditionRows = ({ source, change, ...others }: ConditionRowsProps) => (
  <div className={style.rows}>
    <GroupFields
      {...others}
      item={parseCondition(source)}
      change={(next, join) => change(printCondition(next), join)}
    />
  </div>
);
