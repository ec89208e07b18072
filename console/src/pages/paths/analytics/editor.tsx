// The dialog that adds or edits a card, with a live preview.
import { useState } from "react";
import { Journeys, useRead } from "../../../api";
import { type Card, type Compare, type Term, useCards } from "../../../api/dashboards";
import { usePathDefinitions } from "../../../api/paths";
import { Button, Check, Chip, Choice, Decision, Panel, SelectField, Shown, TextField } from "../../../components";
import { list } from "../../../words/numbers";
import { journeyTitle } from "../../../words/states";
import { Worded } from "../conditions";
import style from "./analytics.module.css";
import { CardView } from "./card-view";
import { canSelectEvents, finished, missing, types, variableOf, variablesOf } from "./cards";
import { Activities, AddActivity, type FormProps, optionsOf, useKnown } from "./fields";
import { CompareField, PeriodFields } from "./period";
import { TypeFields } from "./type-fields";

const sourceKeys = ["paths", "stages_of", "signals_of"] as const;

/** What remains of a term in another data source. */
const portable = ({ metric }: Term): Term => ({ metric: metric === "customers" ? undefined : metric });

function Source({ workspace, card, set }: { workspace: string; card: Card; set: (card: Card) => void }) {
  const definitions = usePathDefinitions(workspace).data?.definitions ?? [];
  const journeys = useRead(Journeys.method.list, { workspace }, { every: false }).data?.journeys ?? [];
  const groups = [
    ["Path definitions", definitions.map(({ name, title }) => [`paths ${name}`, title || name] as const)],
    ["Journey stages", journeys.map((one) => [`stages_of ${one.name}`, `Stages of ${journeyTitle(one)}`] as const)],
    ["Journey signals", journeys.map((one) => [`signals_of ${one.name}`, `Signals of ${journeyTitle(one)}`] as const)],
  ] as const;
  const key = sourceKeys.find((one) => card[one] !== undefined);
  const value = key ? `${key} ${card[key]}` : "";
  const isListed = !key || groups.some(([, options]) => options.some(([option]) => option === value));
  // Activities, variables and filters belong to the previous source, so they are dropped.
  const choose = ([chosen, name]: string[]) => {
    const { title, type, wide, period, period_of, compare, formula, unit } = card;
    const terms =
      card.terms && Object.fromEntries(Object.entries(card.terms).map(([term, one]) => [term, portable(one)]));
    const [by, split] = [card.by, card.split].map((axis) => (variableOf(axis) === undefined ? axis : undefined));
    const kept = { title, type, wide, period, period_of, compare, formula, terms, unit, by, split };
    set({ ...kept, ...portable(card), ...(chosen && { [chosen]: name }) });
  };
  return (
    <SelectField label="Data source" value={value} onChange={({ target }) => choose(target.value.split(" "))}>
      <option value="">All signals</option>
      {!isListed && <option value={value}>{card[key]}</option>}
      {groups.map(([group, options]) => (
        <optgroup key={group} label={group}>
          {optionsOf(options)}
        </optgroup>
      ))}
    </SelectField>
  );
}

function Filters({ card, known, change }: FormProps) {
  const { filter = [] } = card;
  const [name, setName] = useState("");
  const [value, setValue] = useState("");
  const add = (condition: object, variable?: string) => change({ filter: [...filter, condition], ...define(variable) });
  const define = (variable?: string) => {
    const from = known.variables.find((one) => one.name === variable)?.from;
    return variable && from ? { variables: { ...card.variables, [variable]: from } } : {};
  };
  const addValue = () => {
    add({ vars: { [name]: value.trim() || null } }, name);
    setName("");
    setValue("");
  };
  return (
    <>
      {filter.length > 0 && (
        <div className={style.inline}>
          {[...filter.entries()].map(([at, condition]) => (
            <Chip key={at} description={`filter ${at + 1}`} remove={() => change({ filter: filter.toSpliced(at, 1) })}>
              <Worded text={JSON.stringify(condition)} names={known.names} />
            </Chip>
          ))}
        </div>
      )}
      <div className={style.fields}>
        <AddActivity label="Only paths with" prompt="Choose an activity…" known={known} add={(has) => add({ has })} />
        <AddActivity
          label="Only paths without"
          prompt="Choose an activity…"
          known={known}
          add={(lacks) => add({ lacks })}
        />
        <SelectField label="Only paths where" value={name} onChange={({ target }) => setName(target.value)}>
          <option value="">Choose a variable…</option>
          {optionsOf(known.variables.map((one) => [one.name, one.label]))}
        </SelectField>
        {name !== "" && (
          <div className={style.picked}>
            <TextField
              label="Equals"
              hint="Leave empty for paths without a value."
              value={value}
              onChange={({ target }) => setValue(target.value)}
              onKeyDown={(event) => {
                if (event.key !== "Enter") return;
                // Enter would otherwise save the card without this filter.
                event.preventDefault();
                addValue();
              }}
            />
            <Button onClick={addValue}>Add filter</Button>
          </div>
        )}
      </div>
    </>
  );
}

interface EditorProps {
  workspace: string;
  initial: Card;
  isNew: boolean;
  period: string | undefined;
  timeZone: string | undefined;
  compare: Compare | undefined;
  save: (card: Card) => Promise<void>;
  close: () => void;
}

export function CardEditor({ workspace, initial, isNew, period, timeZone, compare, save, close }: EditorProps) {
  const [draft, setDraft] = useState(initial);
  // Until the user decides, a new card selects whatever suits its metric.
  const [isChosen, setChosen] = useState(initial.title !== "");
  const card = finished(
    isChosen ? draft : { ...draft, period_of: canSelectEvents(finished(draft)) ? "events" : undefined },
  );
  const known = useKnown(workspace, card);
  const change = (next: Partial<Card>) => {
    // Choosing a signal field defines a variable for it.
    const used = variablesOf(next);
    const fields = known.variables.flatMap(({ name, from }) => (from && used.includes(name) ? [[name, from]] : []));
    setDraft({ ...card, variables: { ...card.variables, ...Object.fromEntries(fields) }, ...next });
  };
  const needs = missing(card);
  const preview = useCards(
    { workspace, cards: [{ ...card, title: "Preview", wide: undefined }], period, timeZone, compare },
    { when: needs.length === 0, every: false, keep: 2 },
  );
  const form = { card, known, change };
  return (
    <Decision
      wide
      title={isNew ? "Add a card" : "Edit card"}
      verb={isNew ? "Add card" : "Save card"}
      needs={card.title.trim() === "" ? ["a title", ...needs] : needs}
      close={close}
      act={() => save({ ...card, title: card.title.trim() })}
      done={isNew ? "Card added" : "Card saved"}
    >
      <Choice label="Card type" value={card.type} options={types} choose={(type) => change({ type })} />
      <div className={style.fields}>
        <TextField
          data-first
          label="Title"
          maxLength={100}
          value={card.title}
          onChange={({ target }) => change({ title: target.value })}
        />
        <Source workspace={workspace} card={card} set={setDraft} />
        <SelectField
          label="The period selects"
          value={card.period_of ?? "starts"}
          onChange={({ target }) => {
            setChosen(true);
            change({ period_of: target.value === "events" ? "events" : "starts" });
          }}
        >
          <option value="events">Events that happened in it</option>
          <option value="starts">Paths that started in it</option>
        </SelectField>
        {card.type !== "cohort" && (
          <CompareField ofCard value={card.compare} set={(next) => change({ compare: next })} />
        )}
      </div>
      <TypeFields {...form} />
      <details className={style.more} open={initial.filter !== undefined || undefined}>
        <summary>Filters and more options</summary>
        <Filters {...form} />
        <div className={style.fields}>
          <Activities label="Ignore" none="Nothing" known={known} value={card.hide} set={(hide) => change({ hide })} />
          <PeriodFields
            label="Period of this card"
            unset="Same as the dashboard"
            value={card.period}
            set={(next) => change({ period: next })}
          />
          <Check
            label="Full width"
            checked={card.wide === true}
            onChange={({ target }) => change({ wide: target.checked })}
          />
        </div>
      </details>
      <Panel flush title="Preview">
        {needs.length > 0 ? (
          <p className={style.nothing}>Choose {list(needs)} to see the card.</p>
        ) : (
          <Shown read={preview}>
            {({
              cards: [shown],
              result: {
                cards: [result],
              },
            }) =>
              shown &&
              result && (
                // Following a link would discard the draft.
                <div inert>
                  <CardView card={shown} result={result} />
                </div>
              )
            }
          </Shown>
        )}
      </Panel>
    </Decision>
  );
}
