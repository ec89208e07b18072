// The choice to make when somebody else has changed the draft.
import type { Draft } from "../../api";
import { Button, Icon } from "../../components";
import { diffLines } from "../../document";
import { formatClockTime } from "../../format/times";
import style from "./dialogs.module.css";
import { type DraftContent, contentOf } from "./drafts";
import { isSameEdits } from "./email-edits";
import { authorOf } from "./saved";

interface ConflictDialogProps {
  mine: DraftContent;
  theirs: Draft | undefined;
  take: () => void;
  overwrite: (theirs: Draft | undefined) => void;
}

/** Shows both drafts side by side. Nothing is overwritten until the user chooses one. */
export default function ConflictDialog({ mine, theirs, take, overwrite }: ConflictDialogProps) {
  const who = theirs && authorOf(theirs);
  const all = theirs ? diffLines(theirs.text, mine.text, 3) : [];
  const column = (title: string, sign: "-" | "+") => (
    <section aria-label={title}>
      <h2>{title}</h2>
      <pre className={style.lines}>
        {all.flatMap((line, index) => {
          if (!line) return [<span key={`gap ${index}`}>{"⋯\n"}</span>];
          const { text, number } = line;
          if (line.sign !== " " && line.sign !== sign) return [];
          return [
            <span key={`${line.sign}${number}`} data-sign={line.sign === " " ? undefined : sign}>{`${text}\n`}</span>,
          ];
        })}
      </pre>
    </section>
  );
  return (
    <div className={style.conflict} role="alert">
      <p>
        <Icon name="warning" />
        {theirs
          ? `${who} changed this draft at ${formatClockTime(theirs.savedAt)}, after you opened it. Nothing was overwritten.`
          : "Somebody published, renamed or deleted this draft after you opened it. Your changes are still here."}
      </p>
      {theirs && theirs.tests !== mine.tests && <p>The drafts’ tests differ.</p>}
      {theirs && !isSameEdits(contentOf(theirs).emails, mine.emails) && <p>The drafts’ emails differ.</p>}
      {theirs && theirs.text !== mine.text && (
        <div className={style.both}>
          {column(`${who}’s`, "-")}
          {column("Mine", "+")}
        </div>
      )}
      <div className={style.buttons}>
        <Button small onClick={() => overwrite(theirs)}>
          Keep mine
        </Button>
        <Button small onClick={take}>
          {theirs ? `Use ${who}’s` : "Discard mine"}
        </Button>
      </div>
    </div>
  );
}
