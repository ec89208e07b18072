// Exports or erases everything stored about a customer.
import { useState } from "react";
import { navigate, type Identifier } from "../../routing";
import { callWrite, refreshAll, toApiError } from "../../api";
import { useCan } from "../../api/access/can";
import { identifierText } from "../../api/customers/linking";
import {
  exportCustomer,
  type FoundRecord,
  Privacy,
  RecordMatch,
  RecordScope,
  usePersonalDataSearch,
} from "../../api/customers/privacy";
import {
  Button,
  Checkbox,
  ConfirmDialog,
  ErrorBox,
  Notice,
  MutedText,
  TextField,
  useActorFields,
  useWrite,
} from "../../components";
import { downloadBlob } from "../../components/csv";
import { newIdempotencyId } from "../../format/ids";
import { formatList } from "../../format/numbers";
import { dayKey, nowMicros } from "../../format/times";
import style from "./privacy.module.css";

interface Props {
  workspace: string;
  customer: Identifier;
  /** The identifiers other than the key that lead to the customer. */
  linked: readonly string[];
}

interface SearchResult {
  records: readonly FoundRecord[];
  notes: readonly string[];
}

const remarksByMatch: Partial<Record<RecordMatch, string>> = {
  [RecordMatch.POSSIBLE]: "may be someone else’s: ",
  [RecordMatch.MENTION]: "only a mention: ",
};

const isPossibleMatch = ({ relation }: FoundRecord) => relation === RecordMatch.POSSIBLE;

/** The results of a search. */
function MatchingRecords({ found, label }: { found: SearchResult; label: (record: FoundRecord) => string }) {
  return (
    <>
      {found.records.length > 0 && (
        <ul className={style.records} aria-label="Records with this identifier">
          {found.records.map((record) => (
            <li key={identifierText(record.key)}>
              <strong>{label(record)}</strong> {identifierText(record.key)} ({remarksByMatch[record.relation]}
              {record.why})
            </li>
          ))}
        </ul>
      )}
      {found.notes.map((note) => (
        <Notice key={note} tone="warn">
          {note}
        </Notice>
      ))}
    </>
  );
}

function EraseDialog({ workspace, customer, linked, close }: Props & { close: () => void }) {
  const who = useActorFields({ why: "Reason, such as a ticket number" });
  const [id] = useState(newIdempotencyId);
  const [typed, setTyped] = useState("");
  const [atOnce, setAtOnce] = useState(false);
  const [all, setAll] = useState(false);
  const search = usePersonalDataSearch(workspace, customer, id);
  const key = identifierText(customer);
  const chosen = all ? RecordScope.ALL : RecordScope.UNSPECIFIED;
  const erase = async () => {
    const request = {
      workspace,
      customer: { name: customer.name, value: customer.value },
      id,
      now: atOnce,
      // Without a list on screen, the server must not search for more records.
      scope: search.data ? chosen : RecordScope.KEY_ONLY,
      searchToken: search.data?.searchToken,
    };
    const receipt = await callWrite(Privacy.method.erase, { ...request, actor: who.actor(), reason: who.reason });
    navigate({ workspace, page: "settings", part: "protection", at: receipt.id }, true);
    void refreshAll();
  };
  return (
    <ConfirmDialog
      title={`Erase ${key}`}
      verb="Erase customer"
      danger
      ready={search.data !== undefined || search.error !== undefined}
      needs={[...who.needs, ...(typed.trim() === key ? [] : ["the confirmation"])]}
      close={close}
      act={erase}
      done="Erasure recorded"
    >
      <Notice tone="warn">
        This permanently deletes the journeys, history, tasks and pending messages of {formatList([key, ...linked])}. A
        backup will not bring them back.
      </Notice>
      {search.error && <ErrorBox error={search.error} again={search.again} />}
      {search.error && !search.data && (
        <MutedText>
          If you continue, only this customer is erased. Other records with this identifier are kept.
        </MutedText>
      )}
      {search.data?.records.length === 0 && <MutedText>No customer record has this identifier.</MutedText>}
      {!search.error && !search.data && <MutedText>Searching for records with this identifier…</MutedText>}
      {search.data && (
        <MatchingRecords
          found={search.data}
          label={(record) => (record.covered || (all && isPossibleMatch(record)) ? "Erase" : "Keep")}
        />
      )}
      {search.data?.records.some(isPossibleMatch) && (
        <Checkbox
          label="Also erase the records that may be someone else’s"
          checked={all}
          onChange={({ target }) => setAll(target.checked)}
        />
      )}
      {who.fields}
      <MutedText>
        The reason is kept forever, so do not name the customer. An unsubscribed address stays suppressed.
      </MutedText>
      <Checkbox
        label="Purge the servers’ files now"
        hint="Otherwise this happens within a day."
        checked={atOnce}
        onChange={({ target }) => setAtOnce(target.checked)}
      />
      <TextField
        label={`Type ${key} to confirm`}
        autoComplete="off"
        value={typed}
        onChange={({ target }) => setTyped(target.value)}
      />
    </ConfirmDialog>
  );
}

export function PersonalData(props: Props) {
  const [mayExport, mayErase] = [useCan("customers.export"), useCan("customers.erase")];
  const [erasing, setErasing] = useState(false);
  const [exported, setExported] = useState<SearchResult>();
  const exporting = useWrite(async (scope: RecordScope) => {
    const { file, ...found } = await exportCustomer(props.workspace, props.customer, scope);
    downloadBlob(`customer-${dayKey(nowMicros())}.jsonl`, file);
    setExported(found);
  }, toApiError);
  const exportAgain = () => exporting.run(exporting.input ?? RecordScope.UNSPECIFIED);
  const omitsPossibleMatches = exported?.records.some((record) => isPossibleMatch(record) && !record.covered);

  return (
    <>
      <p>Download everything that is stored about this person, or erase it for good.</p>
      {exporting.error && <ErrorBox error={exporting.error} again={exportAgain} />}
      <div className={style.buttons}>
        {mayExport && (
          <Button small disabled={exporting.busy} onClick={() => exporting.run(RecordScope.UNSPECIFIED)}>
            {exporting.busy ? "Exporting…" : "Export"}
          </Button>
        )}
        {mayErase && (
          <Button small onClick={() => setErasing(true)}>
            Erase…
          </Button>
        )}
      </div>
      {exported && <MatchingRecords found={exported} label={({ covered }) => (covered ? "Exported" : "Left out")} />}
      {omitsPossibleMatches && (
        <div className={style.buttons}>
          <Button small disabled={exporting.busy} onClick={() => exporting.run(RecordScope.ALL)}>
            Include uncertain records
          </Button>
        </div>
      )}
      {erasing && <EraseDialog {...props} close={() => setErasing(false)} />}
    </>
  );
}
