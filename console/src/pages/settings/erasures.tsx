// The receipts of erased customers.
import { Fragment, useState } from "react";
import { navigate } from "../../routing";
import { callWrite, refreshAll, useRead } from "../../api";
import { parseIdentifier } from "../../api/customers/customers";
import { type Erasure, ErasureState, Privacy } from "../../api/customers/privacy";
import {
  CliEquivalent,
  Button,
  Checkbox,
  type Column,
  ConfirmDialog,
  Dialog,
  EmptyState,
  Notice,
  Pager,
  Panel,
  ReadResult,
  Table,
  Tag,
  TextField,
  Time,
  type Tone,
  usePager,
  useActorFields,
} from "../../components";
import { formatList, pluralise, formatNumber } from "../../format/numbers";
import { formatExactTime } from "../../format/times";
import style from "./access.module.css";
import EraseFileDialog from "./erase-file";
import type { SectionProps } from "./sections";

const stateStyles: Record<ErasureState, [string, Tone]> = {
  [ErasureState.UNSPECIFIED]: ["Unknown", "quiet"],
  [ErasureState.ERASING]: ["Erasing", "accent"],
  [ErasureState.PURGING]: ["Erased, purge pending", "accent"],
  [ErasureState.ACTION_NEEDED]: ["Action needed", "warn"],
  [ErasureState.COMPLETE]: ["Complete", "good"],
};

function StateTag({ state }: { state: ErasureState }) {
  const [text, tone] = stateStyles[state];
  return <Tag tone={tone}>{text}</Tag>;
}

const formatOptionalTime = (at?: bigint) => (at === undefined ? "" : formatExactTime(at));

function describePurge({ purgedAt, removed, problem }: Erasure["nodes"][number], due: bigint) {
  if (purgedAt !== undefined) return `Purged ${formatExactTime(purgedAt)}`;
  if (removed) return "Removed before it had purged";
  return problem === "" ? `Purge due ${formatExactTime(due)}` : `Not purged: ${problem}`;
}

function receiptFacts(erasure: Erasure): [string, string][] {
  const { identifiers, executions, signals, destinations, confirmed, pseudonym } = erasure;
  const covered = [
    pluralise(identifiers, "identifier"),
    pluralise(executions, "execution"),
    pluralise(Number(signals), "signal"),
  ];
  return [
    ["Requested", `${formatExactTime(erasure.requestedAt)} by ${erasure.actor}`],
    ["Reason", erasure.reason],
    erasure.inactiveBefore === undefined
      ? ["Pseudonym", pseudonym]
      : [
          "Customers",
          `${formatNumber(erasure.customers)} with no activity since ${formatExactTime(erasure.inactiveBefore)}`,
        ],
    ["Covers", pseudonym === "" ? "All customers of the workspace" : formatList(covered)],
    ["Erased", formatOptionalTime(erasure.erasedAt)],
    ...erasure.nodes.map((node): [string, string] => [
      `Node ${node.node}${node.name && ` (${node.name})`}`,
      describePurge(node, erasure.purgeBy),
    ]),
    ...erasure.backupLocations.map(({ place, recordedAt }): [string, string] => [
      "Backups",
      `${place}: ${recordedAt === undefined ? "not recorded there yet" : "restores omit the customer"}`,
    ]),
    ["In backups until", formatOptionalTime(erasure.backupsUntil)],
    ["Data was sent to", destinations.length > 0 ? `${formatList(destinations)}. Erase the customer there too.` : ""],
    ["Confirmed", confirmed ? `${confirmed.actor}: ${confirmed.reason}` : ""],
    ["Completed", formatOptionalTime(erasure.completedAt)],
  ];
}

function ConfirmErasureDialog({ erasure, close }: { erasure: Erasure; close: () => void }) {
  const who = useActorFields({ why: "What you did" });
  const [forgetLocations, setForget] = useState(false);
  const { workspace, id, todo, backupLocations } = erasure;
  const confirm = async () => {
    const request = { workspace, id, forgetLocations, actor: who.actor(), reason: who.reason };
    await callWrite(Privacy.method.confirmErasure, request);
    void refreshAll();
  };
  return (
    <ConfirmDialog
      title="Complete the erasure"
      verb="Confirm"
      needs={who.needs}
      close={close}
      act={confirm}
      done="Confirmed"
    >
      <ul>
        {todo.map((step) => (
          <li key={step}>{step}</li>
        ))}
      </ul>
      {who.fields}
      {backupLocations.some(({ recordedAt }) => recordedAt === undefined) && (
        <Checkbox
          label="These backup locations no longer exist"
          hint="Later erasures will skip them."
          checked={forgetLocations}
          onChange={({ target }) => setForget(target.checked)}
        />
      )}
    </ConfirmDialog>
  );
}

function ReceiptDialog({ workspace, id, close }: { workspace: string; id: string; close: () => void }) {
  const read = useRead(Privacy.method.getErasure, { workspace, id }, { every: 2_000 });
  const [confirming, setConfirming] = useState(false);
  const current = read.data?.erasure;
  if (confirming && current) return <ConfirmErasureDialog erasure={current} close={() => setConfirming(false)} />;
  return (
    <Dialog title={`Receipt ${id}`} close={close} wide>
      <div className={style.body}>
        <ReadResult read={read} lines={6}>
          {({ erasure }) =>
            erasure && (
              <>
                <dl className={style.facts}>
                  <dt>State</dt>
                  <dd>
                    <StateTag state={erasure.state} />
                  </dd>
                  {receiptFacts(erasure).map(
                    ([name, value]) =>
                      value && (
                        <Fragment key={`${name} ${value}`}>
                          <dt>{name}</dt>
                          <dd>{value}</dd>
                        </Fragment>
                      ),
                  )}
                </dl>
                {[...(erasure.confirmed ? [] : erasure.todo), ...erasure.notes].map((text) => (
                  <Notice key={text} tone="warn">
                    {text}
                  </Notice>
                ))}
                {erasure.state === ErasureState.ACTION_NEEDED && (
                  <Button onClick={() => setConfirming(true)}>Confirm that this is done…</Button>
                )}
              </>
            )
          }
        </ReadResult>
      </div>
    </Dialog>
  );
}

/** Opens the page from which a person is exported or erased, which exists even if the address is nobody's key. */
function PrivacyRequest({ workspace }: { workspace: string }) {
  const [text, setText] = useState("");
  const [hasFile, setHasFile] = useState(false);
  return (
    <Panel
      title="Export or erase a person"
      beside={<Button onClick={() => setHasFile(true)}>Erase from a file…</Button>}
      flush
    >
      {hasFile && <EraseFileDialog workspace={workspace} close={() => setHasFile(false)} />}
      <form
        className={style.body}
        onSubmit={(event) => {
          event.preventDefault();
          navigate({ workspace, page: "customer", customer: parseIdentifier(text) });
        }}
      >
        <TextField
          label="Email address or identifier"
          hint="For example, ada@example.com or phone=+31612345678."
          autoComplete="off"
          value={text}
          onChange={({ target }) => setText(target.value)}
        />
        <Button type="submit" disabled={text.trim() === ""}>
          Continue
        </Button>
      </form>
    </Panel>
  );
}

export default function ErasuresSection({ place, workspace }: SectionProps) {
  const pager = usePager(workspace);
  const read = useRead(Privacy.method.listErasures, { workspace, pageSize: 50, pageToken: pager.token });
  const show = (at?: string) => navigate({ ...place, at }, true);
  const columns: Column<Erasure>[] = [
    { key: "at", title: "Requested", render: ({ requestedAt }) => <Time at={requestedAt} /> },
    {
      key: "reason",
      title: "Reason",
      main: true,
      render: ({ reason }) => <span className={style.cell}>{reason}</span>,
    },
    { key: "who", title: "Who", render: ({ actor }) => actor },
    { key: "state", title: "State", render: ({ state }) => <StateTag state={state} /> },
    {
      key: "open",
      title: "Receipt",
      silent: true,
      render: ({ id }) => (
        <Button small look="quiet" aria-label={`Receipt ${id}`} onClick={() => show(id)}>
          Receipt
        </Button>
      ),
    },
  ];
  return (
    <>
      <PrivacyRequest workspace={workspace} />
      <Panel title="Erasures" flush>
        <ReadResult read={read} lines={4}>
          {({ erasures, nextPageToken }) => (
            <>
              {erasures.length === 0 ? (
                <EmptyState title="No customer has been erased">The receipt of each erasure appears here.</EmptyState>
              ) : (
                <Table caption="Erasures" columns={columns} rows={erasures} keyOf={({ id }) => id} />
              )}
              <Pager pager={pager} next={nextPageToken} />
            </>
          )}
        </ReadResult>
      </Panel>
      <CliEquivalent>{`sojourn customer erasures --workspace ${workspace}`}</CliEquivalent>
      {place.at !== undefined && <ReceiptDialog workspace={workspace} id={place.at} close={() => show()} />}
    </>
  );
}
