// The form for a path definition: its stages, touchpoints, goal, ends and variables.
import { useState } from "react";
import { fieldExpression, useCatalogue } from "../../../api/signals/catalogue";
import { onlyTypes, useSignalChoices } from "../../../api/signals/signal-choices";
import { Button, Checkbox, Chip, IconButton, Panel, MutedText, SelectField, TextField } from "../../../components";
import type { Choice } from "../../../components/combobox";
import { ComboboxField } from "../../../components/combobox-field";
import { fieldChoices } from "../../../components/field-picker";
import style from "./definitions.module.css";
import * as model from "./model";

interface Props {
  definition: model.Definition;
  edit: (edit: model.Edit) => void;
}

interface SignalsFieldProps {
  label: string;
  hint?: string;
  signals: readonly string[];
  known: readonly Choice[];
  /** A sequence may name a type more than once. */
  repeatable?: boolean;
  set: (signals: string[]) => void;
}

function SignalsField({ label, hint, signals, known, repeatable, set }: SignalsFieldProps) {
  const add = (typed: string) => {
    const all = [...signals, ...typed.split(/[\s,]+/).filter((type) => type !== "")];
    if (all.length > signals.length) set(repeatable ? all : [...new Set(all)]);
  };
  const titleOf = (type: string) => known.find(({ value }) => value === type)?.title ?? type;
  return (
    <div className={style.signals}>
      <ComboboxField
        label={label}
        hint={hint}
        placeholder="Search, or enter a name"
        value=""
        choices={known}
        toValue={String}
        choose={add}
      />
      {signals.length > 0 && (
        <div className={style.chips}>
          {signals.map((type, at) => (
            // oxlint-disable-next-line react/no-array-index-key
            <Chip key={at} description={type} remove={() => set(signals.filter((_, other) => other !== at))}>
              {titleOf(type) === type ? <code>{type}</code> : titleOf(type)}
            </Chip>
          ))}
        </div>
      )}
    </div>
  );
}

const triggerLabels: Record<model.Trigger, string> = {
  on: "Any of the signals",
  all: "All of the signals, in any order",
  sequence: "All of the signals, in order",
};

function StageFields({
  definition,
  edit,
  stage,
  index,
  known,
}: Props & { stage: model.Stage; index: number; known: readonly Choice[] }) {
  const title = stage.name || `stage ${index + 1}`;
  const isLast = index === definition.stages.length - 1;
  const move = (to: number) => edit(model.moveStage(index, to));
  return (
    <fieldset className={style.stage} aria-label={`Stage ${index + 1}`}>
      <div className={style.row}>
        <TextField
          label="Stage name"
          value={stage.name}
          onChange={({ target }) => edit(model.renameStage(definition, index, target.value))}
        />
        <SelectField
          label="Reached by"
          value={stage.trigger}
          onChange={({ target }) => edit(model.setTrigger(index, stage, target.value as model.Trigger))}
        >
          {model.triggerKinds.map((trigger) => (
            <option key={trigger} value={trigger}>
              {triggerLabels[trigger]}
            </option>
          ))}
        </SelectField>
        <span className={style.tools}>
          <IconButton
            small
            icon="up"
            label={`Move ${title} up`}
            disabled={index === 0}
            onClick={() => move(index - 1)}
          />
          <IconButton
            small
            icon="down"
            label={`Move ${title} down`}
            disabled={isLast}
            onClick={() => move(index + 1)}
          />
          <IconButton
            small
            icon="close"
            label={`Remove ${title}`}
            onClick={() => edit(model.removeStage(definition, index))}
          />
        </span>
      </div>
      <SignalsField
        label="Signals"
        signals={stage.signals}
        known={known}
        repeatable={stage.trigger === "sequence"}
        set={(signals) => edit(model.setSignals(index, stage, signals))}
      />
      <div className={style.pair}>
        <TextField
          label="Condition (optional)"
          code
          placeholder="e.g. signal.data.amount > 1000"
          value={stage.where}
          onChange={({ target }) => edit(model.setOrRemove(["stages", index, "where"], target.value))}
        />
        {stage.trigger !== "on" && (
          <TextField
            label="Within (optional)"
            placeholder="30d"
            value={stage.within}
            onChange={({ target }) => edit(model.setOrRemove(["stages", index, "within"], target.value))}
          />
        )}
      </div>
    </fieldset>
  );
}

function OutcomeFields({ definition, edit }: Props) {
  const { stages, touchpoints, goal, order, endsAfter, endsAt, keepsRepeats, logs } = definition;
  const exact = touchpoints.filter((type) => !type.endsWith("*"));
  const named = [...stages.map(({ name }) => name), ...exact, ...endsAt, goal ?? ""];
  const steps = [...new Set(named)].filter((name) => name !== "");
  const setEnd = (name: string, ends: boolean) =>
    edit(model.setOrRemove(["ends", "at"], ends ? [...endsAt, name] : endsAt.filter((other) => other !== name)));
  return (
    <div className={style.fields}>
      <div className={style.pair}>
        <SelectField
          label="Goal"
          hint="Reaching it counts as a conversion."
          value={goal ?? ""}
          onChange={({ target }) => edit(model.setOrRemove(["goal"], target.value))}
        >
          <option value="">No goal</option>
          {steps.map((name) => (
            <option key={name} value={name}>
              {name}
            </option>
          ))}
        </SelectField>
        <TextField
          label="End after inactivity"
          hint="A duration such as 2h or 60d, or never."
          placeholder="30d"
          value={endsAfter}
          onChange={({ target }) => edit(model.setOrRemove(["ends", "after"], target.value))}
        />
      </div>
      {order.length > 0 && (
        <fieldset className={style.ends}>
          <legend>Order of steps, which you can change above the map</legend>
          {order.map((name, at) => (
            <Chip
              key={name}
              description={`${name} from the order`}
              remove={() => edit(model.setOrRemove(["order"], order.toSpliced(at, 1)))}
            >
              {at + 1}. {name}
            </Chip>
          ))}
        </fieldset>
      )}
      {steps.length > 0 && (
        <fieldset className={style.ends}>
          <legend>End the path at</legend>
          {steps.map((name) => (
            <Checkbox
              key={name}
              label={name}
              checked={endsAt.includes(name)}
              onChange={({ target }) => setEnd(name, target.checked)}
            />
          ))}
        </fieldset>
      )}
      <Checkbox
        label="Count repeats"
        hint="Otherwise, the same step several times in a row counts once."
        checked={keepsRepeats}
        onChange={({ target }) => edit(model.setOrRemove(["repeats"], target.checked ? "keep" : ""))}
      />
      {logs.some((log) => log !== null) && (
        <Checkbox
          label="Count live signals too"
          hint="Otherwise, only the events in this log’s files count."
          checked={logs.includes(null)}
          onChange={({ target }) => edit(model.setCountsLiveSignals(definition, target.checked))}
        />
      )}
    </div>
  );
}

function VariableFields({ definition: { variables }, edit, known }: Props & { known: readonly Choice[] }) {
  const [typed, setTyped] = useState("");
  const name = typed.trim();
  const isTaken = variables.some((variable) => variable.name === name);
  return (
    <div className={style.fields}>
      <MutedText>Reports can split paths by a variable, such as a plan, or sum it, such as revenue.</MutedText>
      {variables.map((variable) => (
        <div key={variable.name} className={style.variable}>
          <ComboboxField
            label={variable.name}
            value={variable.from}
            choices={known}
            toValue={String}
            choose={(from) => edit(model.setVariable(variable.name, from))}
          />
          <IconButton
            icon="close"
            label={`Remove variable ${variable.name}`}
            onClick={() => edit(model.removeAndPrune(["variables", variable.name]))}
          />
        </div>
      ))}
      <form
        className={style.variable}
        onSubmit={(event) => {
          event.preventDefault();
          edit(model.setVariable(name, `signal.data.${name}`));
          setTyped("");
        }}
      >
        <TextField
          label="New variable"
          placeholder="amount"
          value={typed}
          onChange={({ target }) => setTyped(target.value)}
        />
        <Button type="submit" disabled={name === "" || isTaken}>
          Add variable
        </Button>
      </form>
    </div>
  );
}

function unusedName(stages: readonly model.Stage[]): string {
  let number = stages.length + 1;
  while (stages.some(({ name }) => name === `Stage ${number}`)) number += 1;
  return `Stage ${number}`;
}

export function DefinitionForm({ workspace, definition, edit }: Props & { workspace: string }) {
  const types = useCatalogue(workspace).data?.types ?? [];
  const fields = types.flatMap(({ data }) =>
    data.map(({ path, example }) => ({ expression: fieldExpression("signal.data", path), example })),
  );
  const typeList = onlyTypes(useSignalChoices(workspace));
  const fieldList = fieldChoices([{ name: "Fields of signals", fields }]);
  return (
    <>
      <Panel title="General">
        <TextField
          label="Title"
          value={definition.title}
          onChange={({ target }) => edit(model.setOrRemove(["title"], target.value))}
        />
      </Panel>
      <Panel title="Stages">
        <div className={style.fields}>
          <MutedText>
            A stage gives one name to several signals. If a signal matches several stages, the first wins.
          </MutedText>
          {definition.stages.map((stage, index) => (
            // Names change with each keystroke, so they cannot be keys.
            // oxlint-disable-next-line react/no-array-index-key
            <StageFields key={index} definition={definition} edit={edit} stage={stage} index={index} known={typeList} />
          ))}
          <div>
            <Button onClick={() => edit(model.addStage(unusedName(definition.stages)))}>Add stage</Button>
          </div>
          <SignalsField
            label="Other touchpoints"
            hint="These signals appear under their own names. shop.* matches a prefix."
            signals={definition.touchpoints}
            known={typeList}
            set={(signals) => edit(model.setOrRemove(["touchpoints"], signals))}
          />
        </div>
      </Panel>
      <Panel title="Goal and end">
        <OutcomeFields definition={definition} edit={edit} />
      </Panel>
      <Panel title="Variables">
        <VariableFields definition={definition} edit={edit} known={fieldList} />
      </Panel>
    </>
  );
}
