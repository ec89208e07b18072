// The live count of a definition that is being edited, with sample members.
import { useState } from "react";
import { useApiQuery, useDebounced } from "../../api";
import { type PreviewAudienceResponse, previewAudience } from "../../api/audiences/audiences";
import { Button, ErrorBox, Notice, Panel, MutedText, LoadingSkeleton } from "../../components";
import { pluralise, formatNumber, formatPercent } from "../../format/numbers";
import { toSentence } from "../../format/states";
import style from "./audiences.module.css";
import { customerKey } from "./members";

/** Each page takes the server about a second. After this many, the counts are estimated. */
const QUICK_PREVIEW_PAGES = 2;

/** Counts once the text has stopped changing. Nothing is counted while it is undefined. */
export function usePreview(workspace: string, text: string | undefined) {
  const settled = useDebounced(text ?? "", 400);
  const [exactFor, setExactFor] = useState<string>();
  const isExact = exactFor === settled;
  const read = useApiQuery(
    ["audience preview", workspace, settled, isExact],
    async (signal) => ({
      text: settled,
      isExact,
      counts: await previewAudience(
        workspace,
        settled,
        isExact ? Number.POSITIVE_INFINITY : QUICK_PREVIEW_PAGES,
        signal,
      ),
    }),
    { every: false, keep: 2, when: settled !== "" },
  );
  return {
    read,
    isBlank: text === undefined,
    /** The counts of the current text, if they have arrived. */
    current: read.data?.text === text ? read.data?.counts : undefined,
    isCounting: isExact && read.data?.isExact === false,
    countExactly: () => setExactFor(settled),
  };
}

/** A count as "12", or as "about 1,200" if only some customers were examined. */
function formatEstimate({ nextPageToken, progress }: PreviewAudienceResponse, count: bigint): string {
  if (nextPageToken === "") return formatNumber(count);
  // Fewer than 20 matches are too few to extrapolate from.
  return count < 20n
    ? `at least ${formatNumber(count)}`
    : `about ${formatNumber(Number((Number(count) / progress).toPrecision(2)))}`;
}

export const describeMembershipChange = (counts: PreviewAudienceResponse) =>
  `Saving adds ${formatEstimate(counts, counts.added)} ${counts.added === 1n ? "member" : "members"} and removes ${formatEstimate(counts, counts.removed)}.` +
  (counts.exits > 0n
    ? ` This ends ${formatEstimate(counts, counts.exits)} ${counts.exits === 1n ? "journey" : "journeys"} in progress at the next step.`
    : "");

export const previewErrors = ({ problems }: Pick<PreviewAudienceResponse, "problems">) =>
  problems
    .filter(({ warning }) => !warning)
    .map(({ path, message }) =>
      toSentence(path === "when" ? `the condition ${message}` : [path, message].filter(Boolean).join(": ")),
    );

function PreviewCounts({ counts, isSaved }: { counts: PreviewAudienceResponse; isSaved: boolean }) {
  const { members, customers, unknown, unreadable, unreadableIn, errors, error, samples, problems } = counts;
  return (
    <>
      <p className={style.count} role="status">
        <b>{formatEstimate(counts, members)}</b> of {formatEstimate(counts, customers)}{" "}
        {customers === 1n ? "customer" : "customers"}
      </p>
      {isSaved && counts.added + counts.removed + counts.exits > 0n && <p>{describeMembershipChange(counts)}</p>}
      {unknown > unreadable && (
        <MutedText>
          Of the rest, {formatEstimate(counts, unknown - unreadable)} {unknown - unreadable === 1n ? "has" : "have"} a
          missing value or too little history.
        </MutedText>
      )}
      {errors > 0n && (
        <Notice tone="warn">
          Left out because the condition fails for them: {formatEstimate(counts, errors)}. {toSentence(error)}
        </Notice>
      )}
      {unreadable > 0n && (
        <Notice tone="warn">
          Left out because one of their signals cannot be counted: {formatEstimate(counts, unreadable)}. Check the
          values that <code>{unreadableIn}</code> reads, such as text that is not a number.
        </Notice>
      )}
      {problems.map(({ message, help }) => (
        <Notice key={message} tone="warn">
          {toSentence(message)} {help && toSentence(help)}
        </Notice>
      ))}
      {samples.length > 0 && (
        <>
          <h3>{BigInt(samples.length) < members ? `Sample of ${pluralise(samples.length, "member")}` : "Members"}</h3>
          <ul className={style.items}>
            {samples.map((member) => (
              <li key={customerKey(member)}>
                {member.identifiers[0]?.value} <MutedText>{member.name}</MutedText>
              </li>
            ))}
          </ul>
        </>
      )}
    </>
  );
}

export function AudiencePreview({ preview, isSaved }: { preview: ReturnType<typeof usePreview>; isSaved: boolean }) {
  const { read, isBlank, current, isCounting, countExactly } = preview;
  const counts = read.data?.counts;
  const body = () => {
    if (isBlank) return <MutedText>Complete the conditions to see who matches.</MutedText>;
    if (read.error) return <ErrorBox error={read.error} again={read.again} />;
    if (!counts) return <LoadingSkeleton what="Counting" />;
    const errors = previewErrors(counts);
    if (errors.length === 0) return <PreviewCounts counts={counts} isSaved={isSaved} />;
    return errors.map((text) => (
      <Notice key={text} tone="bad">
        {text}
      </Notice>
    ));
  };
  return (
    <Panel title="Preview" beside={!isBlank && counts && !current && !read.error && <MutedText>Updating…</MutedText>}>
      <div className={style.stack} aria-busy={!isBlank && !current && !read.error}>
        {body()}
        {current && current.nextPageToken !== "" && (
          <p className={style.hint}>
            Estimated from {formatPercent(current.progress, 1)} of customers.{" "}
            <Button small disabled={isCounting} onClick={countExactly}>
              {isCounting ? "Counting…" : "Count exactly"}
            </Button>
          </p>
        )}
      </div>
    </Panel>
  );
}
