// One customer over all journeys and applications.
import { type FormEvent, useCallback, useMemo, useState } from "react";
import { go, type Identifier, Link, type Placed } from "../../address";
import { Button, Empty, Page, Panel, Quiet, TextField, Time, TroubleBox, Waiting } from "../../parts";
import { many } from "../../words/numbers";
import { quoted } from "../../words/shell";
import { titleOf } from "../../words/states";
import {
  type CustomerRun,
  getCustomer,
  matching,
  refreshAll,
  statusWord,
  useAnswer,
  useFound,
  useWatch,
} from "../../wire";
import { useJourneys } from "../../wire/journey";
import { Attributes } from "./attributes";
import { Consent } from "./consent";
import style from "./executions.module.css";
import { TimelineView, useTimeline } from "./timelineview";
import { ExecutionCard } from "./whyview";

/** Executions that are shown in full. */
const open = 3;

/** Finds customers while one types how an identifier begins. */
function Ask({ workspace }: { workspace: string }) {
  const [text, setText] = useState("");
  const found = useFound(workspace, text, 50);
  const wanted = text.trim();
  const whole = /^([a-z][a-z0-9_.-]*)\s*=\s*(\S.*)$/i.exec(wanted);
  const customers = wanted === "" ? [] : (found.data?.customers ?? []);
  // one that was not found may still be known by its key
  const named: Identifier | undefined = whole
    ? { name: whole[1] ?? "", value: whole[2] ?? "" }
    : /^\S+@\S+$/.test(wanted)
      ? { name: "email", value: wanted }
      : undefined;
  const open = (event: FormEvent) => {
    event.preventDefault();
    const [first] = customers;
    const customer = (first && matching(first, wanted)) ?? named;
    if (customer) go({ page: "customer", customer: { name: customer.name, value: customer.value } });
  };
  return (
    <Page title="Customers" named="Customers">
      <Panel title="Find a customer">
        <form className={style.find} onSubmit={open}>
          <TextField
            label="Identifier"
            hint="Type the first few characters, such as ada@ or application_id=213."
            value={text}
            onChange={(event) => setText(event.target.value)}
          />
        </form>
        {found.trouble && wanted !== "" && <TroubleBox trouble={found.trouble} again={found.again} />}
        {customers.length > 0 && (
          <ul className={style.found} aria-label="Matching customers">
            {customers.map((one) => {
              const customer = matching(one, wanted);
              if (!customer) return null;
              const others = one.identifiers.filter((identifier) => identifier !== customer);
              return (
                <li key={one.identifiers.map(textOf).join(" ")}>
                  <Link to={{ page: "customer", customer: { name: customer.name, value: customer.value } }}>
                    {customer.value}
                  </Link>
                  <span>{[customer.name, ...others.map(textOf)].join(" · ")}</span>
                  <span>{one.inside === 0 ? "not in a journey" : `in ${many(one.inside, "journey")}`}</span>
                </li>
              );
            })}
          </ul>
        )}
        {found.data?.more && customers.length > 0 && (
          <Quiet>More customers match. Keep typing to narrow the list.</Quiet>
        )}
        {wanted !== "" && found.data && customers.length === 0 && (
          <Empty
            title={`No identifier starts with ${wanted}`}
            action={
              named && (
                <Button onClick={() => go({ page: "customer", customer: named })}>Open {textOf(named)} anyway</Button>
              )
            }
          >
            To find a customer whose journeys ended long ago, enter their full primary identifier, such as
            email=ada@example.com.
          </Empty>
        )}
      </Panel>
    </Page>
  );
}

const textOf = ({ name, value }: Identifier) => `${name}=${value}`;

/** Those that go on first, then the newest. */
const inOrder = (runs: readonly CustomerRun[]) =>
  runs.toSorted(
    (a, b) => Number(a.endedAt !== undefined) - Number(b.endedAt !== undefined) || (a.startedAt < b.startedAt ? 1 : -1),
  );

function Known({ place, customer }: { place: Extract<Placed, { page: "customer" }>; customer: Identifier }) {
  const { workspace, kinds = "all" } = place;
  const found = useAnswer(["customer", workspace, textOf(customer)], (signal) =>
    getCustomer(workspace, customer, signal),
  );
  const known = found.data;
  const key = known?.identifiers[0] ?? customer;
  const read = useTimeline({ workspace, customer: { name: key.name, value: key.value } }, kinds, known !== undefined);
  const executions = useMemo(() => inOrder(known?.runs ?? []), [known]);
  const versions = useMemo(() => executions.map(({ journey, version }) => ({ name: journey, version })), [executions]);
  const textOfJourney = useJourneys(workspace, versions);
  const titleFor = ({ journey, version }: CustomerRun) =>
    textOfJourney({ name: journey, version })?.title ?? titleOf(journey);
  useWatch(
    known && { workspace, customer: { name: key.name, value: key.value } },
    useCallback(() => void refreshAll(), []),
  );
  const inside = executions.filter((execution) => execution.endedAt === undefined);
  // Who has ended everywhere: the newest says how.
  const full = inside.length > 0 ? inside.slice(0, open) : executions.slice(0, 1);
  const rest = executions.filter((execution) => !full.includes(execution));
  const name = customer.value;
  if (!known) {
    return (
      <Page title={name} named={name} beside={customer.name}>
        {found.trouble && !found.trouble.missing ? (
          <TroubleBox trouble={found.trouble} again={found.again} />
        ) : found.trouble ? (
          <Panel>
            <Empty
              title={`Customer ${textOf(customer)} not found`}
              action={<Link to={{ page: "customer" }}>Search customers</Link>}
            >
              Customers are created by their first signal. Identifiers other than email are case-sensitive.
            </Empty>
          </Panel>
        ) : (
          <Waiting lines={8} />
        )}
      </Page>
    );
  }
  const others = known.identifiers.map(textOf).filter((identifier) => identifier !== textOf(customer));

  return (
    <Page title={name} named={name} beside={[customer.name, ...others].join(" · ")}>
      {full.map(({ execution }) => (
        <ExecutionCard key={execution} workspace={workspace} id={execution} link />
      ))}
      {executions.length === 0 && (
        <Panel>
          <Empty title="Not in a journey">None of this customer’s signals has started a journey.</Empty>
        </Panel>
      )}
      <div className={style.two}>
        <TimelineView
          workspace={workspace}
          read={read}
          versions={versions}
          kind={kinds}
          choose={(kind) => go({ ...place, kinds: kind === "all" ? undefined : kind }, true)}
          several={executions.length > 1}
          only={(item) =>
            (place.source === undefined || item.source === place.source) &&
            (place.journey === undefined || item.effects.some((effect) => effect.journey === place.journey))
          }
          command={`sojourn execution timeline --customer ${quoted(textOf(key))}`}
        />
        <div className={style.cards}>
          <Consent workspace={workspace} customer={key} record={known} />
          {rest.length > 0 && (
            <Panel title="Other journeys">
              <ul className={style.known}>
                {rest.slice(0, 50).map((run) => (
                  <li key={run.execution}>
                    <Link to={{ page: "execution", id: run.execution }}>{titleFor(run)}</Link>{" "}
                    <b>{run.endedAt === undefined ? "In progress" : titleOf(run.outcome || statusWord(run.status))}</b>
                    <small>
                      <Time at={run.endedAt ?? run.startedAt} />
                    </small>
                  </li>
                ))}
              </ul>
              {rest.length > 50 && <p>{many(rest.length - 50, "more")}</p>}
            </Panel>
          )}
          <Attributes
            workspace={workspace}
            customer={key}
            attributes={known.attributes}
            entries={read.data?.entries ?? []}
          />
        </div>
      </div>
    </Page>
  );
}

export default function CustomerPage({ place }: { place: Extract<Placed, { page: "customer" }> }) {
  return place.customer ? (
    <Known key={textOf(place.customer)} place={place} customer={place.customer} />
  ) : (
    <Ask workspace={place.workspace} />
  );
}
