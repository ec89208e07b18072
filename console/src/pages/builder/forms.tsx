// Forms for what is chosen. They show the text, and change it.
import { type ReactNode, useState } from "react";
import {
  type Change,
  type Journey,
  type Path,
  type Stage,
  type Value,
  type Way,
  add,
  set,
  unset,
} from "../../document";
import type { Known } from "../../document/complete";
import { Button, Icon, IconButton, SelectField, Spoken } from "../../parts";
import { triggers } from "../../parts/drawing";
import style from "./builder.module.css";
import {
  type Gesture,
  type Opening,
  connect,
  isName,
  newWay,
  openingOf,
  openings,
  removeStage,
  removeWay,
  renameStage,
  reopened,
  reorder,
} from "./gestures";
import { KeptField, Signals } from "./inputs";

export interface FormProps {
  journey: Journey;
  value: Value;
  known: Known;
  /** Makes the changes that a function of the newest text wants. */
  act: (gesture: (text: string) => Gesture, join?: boolean) => void;
  choose: (chosen: { stage: string; way?: number } | undefined) => void;
  /** Shows a place in the text, to write there. */
  write: (path: Path) => void;
}

type Map = { [key: string]: Value };
const isMap = (value: Value | undefined): value is Map =>
  typeof value === "object" && value !== null && !Array.isArray(value);
const at = (value: Value | undefined, path: Path): Value | undefined =>
  path.reduce<Value | undefined>(
    (v, step) => (typeof v === "object" && v !== null ? (v as Record<string | number, Value>)[step] : undefined),
    value,
  );
const text = (value: Value | undefined): string =>
  value === undefined || value === null ? "" : typeof value === "object" ? JSON.stringify(value) : String(value);
const texts = (value: Value | undefined): string[] =>
  Array.isArray(value) ? value.map(text) : value === undefined || value === null ? [] : [text(value)];

/** An empty field is no key. */
const put =
  (path: Path, value: string) =>
  (now: string): { changes: Change[] } => ({ changes: value === "" ? unset(now, path) : set(now, path, value) });
const putAll = (path: Path, values: string[]) => (now: string) => ({
  changes: set(now, path, values.length === 1 ? (values[0] ?? "") : values),
});

const isMapOrList = (value: Value | undefined) => typeof value === "object" && value !== null;

/** A wait: `3d`. One that is a map, a calendar span, is edited in the text. */
function Wait({
  label,
  path,
  value,
  form,
  hint,
}: {
  label: string;
  path: Path;
  value: Value | undefined;
  form: FormProps;
  hint?: string;
}) {
  if (isMapOrList(value)) {
    return (
      <div className={style.inText}>
        <span>{label}</span>
        <Button small onClick={() => form.write(path)}>
          Edit in the text
        </Button>
      </div>
    );
  }
  return (
    <KeptField
      label={label}
      value={text(value)}
      hint={hint}
      placeholder="3d"
      size={8}
      commit={(next, join) => form.act(put(path, next), join)}
    />
  );
}

function Stages({
  label,
  value,
  journey,
  commit,
}: {
  label: string;
  value: string;
  journey: Journey;
  commit: (stage: string | undefined) => void;
}) {
  return (
    <SelectField
      label={label}
      value={value}
      onChange={(event) => commit(event.target.value === "+" ? undefined : event.target.value)}
    >
      {!journey.stages.some((s) => s.name === value) && (
        <option value={value}>{value === "" ? "–" : `${value} (missing)`}</option>
      )}
      {journey.stages.map((stage) => (
        <option key={stage.name} value={stage.name}>
          {stage.title}
        </option>
      ))}
      <option value="+">A new stage</option>
    </SelectField>
  );
}

/** The form of what is chosen: a way, a stage, or else the journey. */
export function Forms({ chosen, ...form }: FormProps & { chosen: { stage: string; way?: number } | undefined }) {
  const stage = form.journey.stages.find((s) => s.name === chosen?.stage);
  const way = stage?.ways.find((w) => w.number === chosen?.way);
  if (stage && way) return <WayForm key={way.path.join()} form={form} stage={stage} way={way} />;
  return stage ? <StageForm key={stage.path.join()} form={form} stage={stage} /> : <JourneyForm form={form} />;
}

function StageForm({ form, stage }: { form: FormProps; stage: Stage }) {
  const { journey, value, act, known } = form;
  const own = at(value, stage.path);
  const [wrong, setWrong] = useState("");
  const end = stage.end !== undefined;
  const putKey = (key: string) => (next: string, join?: boolean) => act(put([...stage.path, key], next), join);
  const actions = ["enter", "leave", "repeat"].filter((key) => at(own, [key]) !== undefined);
  return (
    <Form
      title={stage.title}
      buttons={
        <Button small onClick={() => act((now) => removeStage(now, stage.name))}>
          Delete stage
        </Button>
      }
      close={() => form.choose(undefined)}
    >
      <div className={style.fields}>
        <KeptField label="Title" value={text(at(own, ["title"]))} placeholder={stage.title} commit={putKey("title")} />
        <KeptField
          label="Name in the text"
          code
          whole
          data-rename
          value={stage.name}
          hint={wrong}
          commit={(next) => {
            const taken = journey.stages.some((s) => s.name === next);
            setWrong(
              !isName(next)
                ? "Lower-case letters, digits and _; at most 32."
                : taken
                  ? "There is one of that name."
                  : "",
            );
            if (isName(next) && !taken) act((now) => renameStage(now, stage.name, next));
          }}
        />
        <SelectField
          label="Here the journey"
          value={stage.end === undefined ? "" : stage.end}
          onChange={(event) => act(put([...stage.path, "end"], event.target.value))}
        >
          <option value="">goes on</option>
          {[...new Set(["converted", "lost", ...journey.stages.flatMap((s) => s.end ?? [])])].map((outcome) => (
            <option key={outcome} value={outcome}>
              ends as {outcome}
            </option>
          ))}
        </SelectField>
        {!end && (
          <Wait
            label="Stalled after"
            path={[...stage.path, "stalled_after"]}
            value={at(own, ["stalled_after"])}
            form={form}
          />
        )}
      </div>
      {!end && (
        <>
          <h3 className={style.small}>Ways out, in the order in which they are tried</h3>
          <ol className={style.ways}>
            {stage.ways.map((way) => (
              <WayLine key={way.path.join(".")} form={form} stage={stage} way={way} />
            ))}
          </ol>
          <div className={style.more}>
            <Button
              small
              onClick={() =>
                act((now) =>
                  newWay(
                    now,
                    stage.name,
                    journey.stages.find((s) => s.end !== undefined && s.name !== stage.name)?.name ?? stage.name,
                  ),
                )
              }
            >
              Add a way out
            </Button>
            <AddAction form={form} path={[...stage.path, "enter"]} known={known} value={at(own, ["enter"])} />
            {actions.map((key) => (
              <Button key={key} small look="quiet" onClick={() => form.write([...stage.path, key])}>
                {key === "enter" ? "Actions on entering" : key === "leave" ? "Actions on leaving" : "Repeated actions"}:
                in the text
              </Button>
            ))}
          </div>
        </>
      )}
    </Form>
  );
}

/** An action that is written as a whole; what it says is edited in the text. */
function AddAction({
  form,
  path,
  known,
  value,
}: {
  form: FormProps;
  path: Path;
  known: Known;
  value: Value | undefined;
}) {
  const count = Array.isArray(value) ? value.length : 0;
  const insert = (action: Value) => form.act((now) => ({ changes: add(now, path, count, action) }));
  return (
    <select
      aria-label="Add an action on entering"
      className={style.add}
      value=""
      onChange={(event) => {
        const [kind, to] = event.target.value.split(" ");
        if (kind === "log") insert({ log: { text: "{{ customer.id }} is here" } });
        else if (to !== undefined) insert({ webhook: { to, body: { customer: "{{ customer.id }}" } } });
      }}
    >
      <option value="">Add an action on entering…</option>
      <option value="log">Write to the log</option>
      {known.endpoints.map((name) => (
        <option key={name} value={`webhook ${name}`}>
          Webhook to {name}
        </option>
      ))}
    </select>
  );
}

function WayLine({ form, stage, way }: { form: FormProps; stage: Stage; way: Way }) {
  const { journey, act, choose } = form;
  const target = journey.stages.find((s) => s.name === way.to)?.title ?? way.to;
  const same = stage.ways.filter((w) => w.deadline === way.deadline);
  return (
    <li>
      <button type="button" className={style.way} onClick={() => choose({ stage: stage.name, way: way.number })}>
        <Icon name={triggers[way.trigger].icon} size={14} />
        <Spoken>{triggers[way.trigger].word}</Spoken>
        <span>{way.number}</span>
        <span className={style.words}>{way.text}</span>
        <Icon name="arrow" size={12} />
        <b>{target}</b>
      </button>
      <IconButton
        small
        icon="up"
        label={`Try ${way.number} earlier`}
        disabled={same[0] === way}
        onClick={() => act((now) => ({ ...reorder(now, stage, way, -1), chosen: { stage: stage.name } }))}
      />
      <IconButton
        small
        icon="down"
        label={`Try ${way.number} later`}
        disabled={same.at(-1) === way}
        onClick={() => act((now) => ({ ...reorder(now, stage, way, 1), chosen: { stage: stage.name } }))}
      />
      <IconButton
        small
        icon="close"
        label={`Delete ${way.number}`}
        onClick={() => act((now) => removeWay(now, stage, way))}
      />
    </li>
  );
}

function WayForm({ form, stage, way }: { form: FormProps; stage: Stage; way: Way }) {
  const { journey, value, known, act } = form;
  const own = at(value, way.path);
  const opening = openingOf(own);
  const of = (key: string) => at(own, [key]);
  const path = (key: string): Path => [...way.path, key];
  const field = (key: string, label: string, placeholder: string) => (
    <div key={key} className={style.wide}>
      <KeptField
        label={label}
        code
        value={text(of(key))}
        placeholder={placeholder}
        commit={(next, join) => act(put(path(key), next), join)}
      />
    </div>
  );
  const signals = (key: string, label: string, single = false) => (
    <Signals
      key={key}
      label={label}
      single={single}
      values={texts(of(key))}
      known={known.signals}
      commit={(next) => act(putAll(path(key), next))}
    />
  );
  return (
    <Form
      title={`${stage.title}, way ${way.number}`}
      back={{ words: stage.title, go: () => form.choose({ stage: stage.name }) }}
      buttons={
        <Button small onClick={() => act((now) => removeWay(now, stage, way))}>
          Delete way
        </Button>
      }
      close={() => form.choose(undefined)}
    >
      <div className={style.fields}>
        {!way.deadline && (
          <div className={style.half}>
            <SelectField
              label="Open when"
              value={opening}
              onChange={(event) => {
                const next = event.target.value as Opening;
                if (isMap(own)) act((now) => ({ changes: set(now, way.path, reopened(own, next)) }));
              }}
            >
              {Object.entries(openings).map(([key, words]) => (
                <option key={key} value={key}>
                  {words}
                </option>
              ))}
            </SelectField>
          </div>
        )}
        <Stages
          label="Leads to"
          value={way.to}
          journey={journey}
          commit={(to) => act((now) => ({ ...connect(now, { stage: stage.name, way: way.number }, to) }))}
        />
        {opening === "on" && signals("on", "Any of these signals")}
        {opening === "all" && signals("all", "All of these signals")}
        {opening === "sequence" && signals("sequence", "In this order")}
        {opening === "absent" && signals("absent", "This signal", true)}
        {["all", "sequence", "absent"].includes(opening) && (
          <Wait label="Within" path={path("within")} value={of("within")} form={form} />
        )}
        {opening === "after" && (
          <Wait
            label="After"
            path={path("after")}
            value={of("after")}
            form={form}
            hint="From when the customer came here: 30m, 12h, 3d, 2w."
          />
        )}
        {opening === "at" && field("at", "Point in time", "vars.due")}
        {["on", "all", "sequence"].includes(opening) &&
          field("where", "Only signals with", 'signal.data.kind == "kyc"')}
        {!way.deadline &&
          opening !== "hand" &&
          field("when", opening === "when" ? "Condition" : "And only if", 'customer.country == "NL"')}
      </div>
      <div className={style.more}>
        {(of("do") !== undefined || of("keep") !== undefined) && (
          <Button small look="quiet" onClick={() => form.write(way.path)}>
            Its actions and values: in the text
          </Button>
        )}
      </div>
    </Form>
  );
}

/** What belongs to the whole journey, and is written in the text. */
const elsewhere = {
  exit: "What ends it from anywhere",
  deadline: "Its deadline",
  reentry: "Coming back",
  variables: "Variables",
} as const;

function JourneyForm({ form }: { form: FormProps }) {
  const { journey, value, known, act } = form;
  const entry = at(value, ["entry", 0]);
  return (
    <Form title="The journey">
      <div className={style.fields}>
        <KeptField
          label="Title"
          value={text(at(value, ["title"]))}
          placeholder={journey.title}
          commit={(next, join) => act(put(["title"], next), join)}
        />
        <KeptField
          label="Name"
          code
          value={journey.name}
          whole
          hint="Another name is another journey."
          commit={(next) => isName(next) && act(put(["journey"], next))}
        />
        {isMap(entry) ? (
          <Signals
            label="Begins with"
            values={texts(at(entry, ["on"]))}
            known={known.signals}
            commit={(next) => act(putAll(["entry", 0, "on"], next))}
          />
        ) : (
          <Signals
            label="Begins with"
            values={[]}
            known={known.signals}
            commit={(next) =>
              act((now) => ({ changes: add(now, ["entry"], 0, { on: next.length === 1 ? (next[0] ?? "") : next }) }))
            }
          />
        )}
        <SelectField
          label="Goal"
          value={journey.goal?.stage ?? ""}
          onChange={(event) =>
            act(event.target.value === "" ? put(["goal"], "") : put(["goal", "stage"], event.target.value))
          }
        >
          <option value="">none</option>
          {journey.stages.map((stage) => (
            <option key={stage.name} value={stage.name}>
              {stage.title}
            </option>
          ))}
        </SelectField>
      </div>
      <div className={style.more}>
        {(["exit", "deadline", "reentry", "variables"] as const).map((key) =>
          at(value, [key]) === undefined ? null : (
            <Button key={key} small look="quiet" onClick={() => form.write([key])}>
              {elsewhere[key]}: in the text
            </Button>
          ),
        )}
      </div>
      <p className={style.quiet}>
        Choose a stage or one of its ways, in the drawing or in the text, to change it here.
      </p>
    </Form>
  );
}

interface FormFrame {
  title: string;
  back?: { words: string; go: () => void };
  buttons?: ReactNode;
  close?: () => void;
  children: ReactNode;
}

function Form({ title, back, buttons, close, children }: FormFrame) {
  return (
    <section className={style.form} aria-label={title}>
      <div className={style.formHead}>
        {back && <IconButton small icon="back" label={`Back to ${back.words}`} onClick={back.go} />}
        <h2>{title}</h2>
        {buttons}
        {close && <IconButton small icon="close" label="Close the form" onClick={close} />}
      </div>
      {children}
    </section>
  );
}
