// The form of the journey as a whole.
import { type Path, renameKey } from "../../../document";
import { firstUnusedId } from "../../../document/ids";
import { useDeveloperMode } from "../../../components";
import { describeEnd } from "../../../components/drawing/words";
import { appendAndOpenItem, setOrRemove } from "../edits";
import { setJourneyTitle } from "../gestures";
import { ID_TAKEN_MESSAGE } from "../use-problems";
import { readOwnVariables, readVariables } from "../variable-signals";
import { RequireConsentField } from "./consent";
import { useForm } from "./context";
import {
  CheckboxField,
  ChipsField,
  CountField,
  DateField,
  ExpressionField,
  Field,
  AdvancedFields,
  OutcomeField,
  DropdownField,
  TextValueField,
  ZoneField,
  checkId,
  useStageOptions,
} from "./fields";
import style from "./forms.module.css";
import { GoalFields } from "./goal";
import { CommittingInput } from "./input";
import { AddButton, SectionItem, ListSection } from "./list";
import { OncePerField, RecordReentryField } from "./once-per";
import { OwnerFields } from "./owner";
import { RuleTriggerFields, ruleKindOf } from "./rule-trigger";
import { DeadlinesSection } from "./timers";
import { TopicField } from "./topic";
import { KeptFieldProblems, VariableSourceFields } from "./variable-fields";
import { DurationField } from "./wait";

function EntryTriggersSection() {
  const { journey, value, act } = useForm();
  const isSignal = (path: Path) => ruleKindOf(value, path) === "on";
  const stages = useStageOptions();
  return (
    <ListSection
      path={["entry"]}
      title="Entry triggers"
      add={<AddButton what="entry trigger" onClick={() => act(appendAndOpenItem(["entry"], { on: [] }))} />}
    >
      {journey.entry.map(({ path, label }) => (
        <SectionItem key={path.join(".")} path={path} noun="entry trigger" icon="signal" title={label}>
          <RuleTriggerFields path={path} />
          <AdvancedFields
            path={path}
            keys={["stage", "from", "until", "at_most", ...(isSignal(path) ? ["per_day", "history"] : [])]}
          >
            <DropdownField path={[...path, "stage"]} label="Start in" options={[["", "The first stage"], ...stages]} />
            <div className={style.pair}>
              <DateField path={[...path, "from"]} label="First day" />
              <DateField path={[...path, "until"]} label="Last day" />
            </div>
            <CountField
              path={[...path, "at_most"]}
              label="Maximum number of entries"
              placeholder="No limit"
              hint="For all customers together, such as the first 500."
            />
            {isSignal(path) && (
              <>
                <CountField path={[...path, "per_day"]} label="Maximum entries per day" placeholder="No limit" />
                <CheckboxField path={[...path, "history"]} label="Also start from imported history" fallback />
              </>
            )}
          </AdvancedFields>
        </SectionItem>
      ))}
    </ListSection>
  );
}

function ExitRulesSection() {
  const { journey, act } = useForm();
  return (
    <ListSection
      path={["exit"]}
      title="Exit rules"
      hint="Take a customer out of the journey from any stage."
      add={<AddButton what="exit rule" onClick={() => act(appendAndOpenItem(["exit"], { on: [] }))} />}
    >
      {journey.exit.map(({ path, label, outcome }) => (
        <SectionItem
          key={path.join(".")}
          path={path}
          noun="exit rule"
          icon="stop"
          title={label}
          detail={outcome === undefined || outcome === "neutral" ? undefined : describeEnd(outcome)}
        >
          <RuleTriggerFields path={path} />
          <OutcomeField path={[...path, "outcome"]} fallback="exited" />
        </SectionItem>
      ))}
    </ListSection>
  );
}

const variableTypes = [
  ["any", "Any"],
  ["text", "Text"],
  ["number", "Number"],
  ["bool", "True or false"],
  ["time", "Date and time"],
] as const;

function VariablesSection() {
  const { value, act, open } = useForm();
  const variables = readOwnVariables(value);
  const names = readVariables(value).map(({ name }) => name);
  const add = () => {
    const path = ["variables", firstUnusedId("variable", names)];
    act((text) => ({ ...setOrRemove(path, { from: "" })(text), reveal: [...path, "name"] }));
  };
  return (
    <ListSection
      path={["variables"]}
      title="Variables"
      hint="Compute values for conditions, waits and messages. Steps can use a signal’s fields without one."
      add={<AddButton what="variable" onClick={add} />}
    >
      {variables.map((variable, index) => {
        const { name, from } = variable;
        const path = ["variables", name];
        return (
          // Keyed by position, so that the form keeps the focus when the variable is renamed.
          // oxlint-disable-next-line react/no-array-index-key
          <SectionItem
            key={index}
            path={path}
            noun={`variable ${name}`}
            icon="code"
            title={name}
            detail={from || undefined}
          >
            <div className={style.pair}>
              <Field path={[...path, "name"]} label="Variable name">
                {(control) => (
                  <CommittingInput
                    {...control}
                    code
                    whole
                    value={name}
                    validate={(next) => (names.includes(next) ? "Another variable has this name." : checkId(next))}
                    commit={(next) => {
                      act((text) => ({ changes: renameKey(text, path, next) }));
                      open(["variables", next]);
                    }}
                  />
                )}
              </Field>
              <DropdownField path={[...path, "type"]} label="Type" options={variableTypes} fallback="any" />
            </div>
            <VariableSourceFields variable={variable} />
          </SectionItem>
        );
      })}
    </ListSection>
  );
}

/** The keys under "More options". */
const rareKeys =
  "zone require_consent owner on_move deadline variables description language currency identify_by lookback".split(" ");

export function JourneyForm() {
  const { journey, act, takenIds } = useForm();
  const isDeveloper = useDeveloperMode();
  const idField = (
    <TextValueField
      code
      whole
      path={["journey"]}
      label="ID"
      readOnly={!takenIds}
      hint={takenIds ? "Follows the name until you publish." : "The ID of a published journey cannot change."}
      validate={(id) => (takenIds?.includes(id) ? ID_TAKEN_MESSAGE : checkId(id))}
    />
  );
  return (
    <>
      <div className={style.fields}>
        <TextValueField
          path={["title"]}
          label="Name"
          placeholder={journey.title}
          spellCheck
          commit={(title, join) => act((text) => setJourneyTitle(text, title, takenIds), join)}
        />
        {isDeveloper && idField}
      </div>
      <EntryTriggersSection />
      <KeptFieldProblems />
      <OncePerField />
      <ExitRulesSection />
      <GoalFields />
      <TopicField path={[]} />
      <AdvancedFields startsFolded path={[]} keys={rareKeys}>
        <RequireConsentField />
        <ZoneField path={["zone"]} label="Time zone" placeholder="UTC" />
        <RecordReentryField />
        <OwnerFields />
        <DeadlinesSection
          path={["deadline"]}
          title="Journey deadlines"
          hint="Limit how long a customer stays in the journey."
        />
        <VariablesSection />
        {!isDeveloper && idField}
        <TextValueField path={["description"]} label="Description" rows={2} spellCheck />
        <TextValueField
          path={["language"]}
          label="Default language"
          hint="For customers who have none, such as de or en-GB."
        />
        <TextValueField path={["currency"]} label="Currency" hint="For the money filter in messages, such as EUR." />
        <ChipsField
          path={["identify_by"]}
          label="Identify customers by"
          suggestions={["email"]}
          validate={checkId}
          hint="Identifier names, the most trusted first."
        />
        <ExpressionField
          path={["instance_key"]}
          label="Separate run for each"
          placeholder="signal.data.…"
          hint="The expression behind “How often”."
        />
        <DurationField
          path={["lookback"]}
          label="Look back"
          initialUnit="m"
          hint="Also use data that arrived this long before entry, up to 24 hours."
        />
      </AdvancedFields>
    </>
  );
}
