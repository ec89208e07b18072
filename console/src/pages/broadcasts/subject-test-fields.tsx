// The choices for a broadcast's subject test.
import { call, useApiQuery, useRead } from "../../api";
import {
  Audiences,
  COUNT_TIMEOUT_MS,
  type SubjectTest,
  SubjectTest_PickBy as PickBy,
} from "../../api/audiences/audiences";
import { Templates } from "../../api/messaging/templates";
import { Button, Checkbox, IconButton, MutedText, Notice, Panel, SelectField, TextField } from "../../components";
import { parseTemplate } from "../../email/draft";
import { pluralise } from "../../format/numbers";
import { formatDuration } from "../../format/times";
import { Link } from "../../routing";
import style from "./broadcasts.module.css";
import { type BroadcastChoices, completeSubjectTest } from "./choices";
import type { StepProps } from "./steps";
import { subjectsOf, withSubjects } from "./subjects";

const MIN_SUBJECTS = 2;
const MAX_SUBJECTS = 4;
const PERCENTAGES = [5, 10, 20, 30, 40, 50, 60, 80];
const WAIT_MINUTES = [30, 60, 120, 240, 480, 720, 1_440, 2_880];

/** The usual options, and the current value if the command line chose another. */
const withCurrent = (options: number[], current: number) =>
  [...new Set([...options, current])].toSorted((a, b) => a - b);

/** A quick review of the broadcast without its test, which says how many it reaches and whether they are tracked. */
function usePlainReview(workspace: string, choices: BroadcastChoices) {
  const content = { ...choices, subjectTest: undefined, subject: "", at: "", local: false, sendUntil: "" };
  return useApiQuery(
    ["broadcast without its test", workspace, JSON.stringify(content)],
    (signal) =>
      call(Audiences.method.previewBroadcast, { workspace, content, estimate: true }, signal, COUNT_TIMEOUT_MS),
    { every: false, when: choices.subjectTest !== undefined },
  ).data;
}

/** The subject that is written in the broadcast's email or template. */
function useEmailSubject(workspace: string, { template, email }: BroadcastChoices): string {
  const read = useRead(Templates.method.list, { workspace, name: template }, { every: false, when: template !== "" });
  const text = template === "" ? email : (read.data?.templates[0]?.text ?? "");
  return parseTemplate(text).subject ?? "";
}

interface FieldsProps {
  test: SubjectTest;
  change: (part: Partial<SubjectTest>) => void;
}

/** The only fields for the subjects that replace the email's own, wherever they can be changed. */
export function SubjectFields({ content, choose }: Pick<StepProps, "content" | "choose">) {
  const subjects = subjectsOf(content);
  const isTest = content.subjectTest !== undefined;
  const change = (next: string[]) => choose(withSubjects(content, next));
  const isRepeat = (subject: string, position: number) =>
    subject.trim() !== "" && subjects.slice(0, position).some((earlier) => earlier.trim() === subject.trim());
  return (
    <div className={style.stack}>
      {(subjects.length > 0 ? subjects : [""]).map((subject, position) => (
        // oxlint-disable-next-line react/no-array-index-key -- a subject has no identity but its position
        <div key={position} className={style.removable}>
          <TextField
            spellCheck
            label={isTest ? `Subject ${position + 1}` : "Subject"}
            error={isRepeat(subject, position) ? "Each subject must be different." : undefined}
            value={subject}
            onChange={({ target }) => change(subjects.toSpliced(position, 1, target.value))}
          />
          {subjects.length > MIN_SUBJECTS && (
            <IconButton
              icon="trash"
              label={`Remove subject ${position + 1}`}
              onClick={() => change(subjects.toSpliced(position, 1))}
            />
          )}
        </div>
      ))}
      {isTest && subjects.length < MAX_SUBJECTS && (
        <div className={style.buttons}>
          <Button small onClick={() => change([...subjects, ""])}>
            Add a subject
          </Button>
        </div>
      )}
    </div>
  );
}

function WinnerFields({ test, change, reached }: FieldsProps & { reached: bigint | undefined }) {
  const each = reached === undefined ? undefined : (Number(reached) * test.percent) / 100 / test.subjects.length;
  return (
    <div className={style.pair}>
      <SelectField
        label="Test on"
        hint={each === undefined ? undefined : `About ${pluralise(Math.round(each), "recipient")} per subject.`}
        value={test.percent}
        onChange={({ target }) => change({ percent: Number(target.value) })}
      >
        {withCurrent(PERCENTAGES, test.percent).map((percent) => (
          <option key={percent} value={percent}>
            {percent}% of the recipients
          </option>
        ))}
      </SelectField>
      <SelectField
        label="The rest get"
        hint={
          test.pickBy === PickBy.OPENS ? "Some mail apps open every email, so clicks are more reliable." : undefined
        }
        value={test.pickBy}
        onChange={({ target }) => change({ pickBy: Number(target.value) })}
      >
        <option value={PickBy.CLICKS}>The most clicked</option>
        <option value={PickBy.OPENS}>The most opened</option>
        <option value={PickBy.SENDER}>The one that I pick</option>
      </SelectField>
      {test.pickBy !== PickBy.SENDER && (
        <SelectField
          label="Wait for results"
          hint="From when the test has been sent."
          value={test.waitMinutes}
          onChange={({ target }) => change({ waitMinutes: Number(target.value) })}
        >
          {withCurrent(WAIT_MINUTES, test.waitMinutes).map((minutes) => (
            <option key={minutes} value={minutes}>
              {formatDuration(minutes * 60)}
            </option>
          ))}
        </SelectField>
      )}
    </div>
  );
}

export function SubjectTestPanel({ workspace, content, choose }: StepProps) {
  const { subjectTest: test, local } = content;
  const review = usePlainReview(workspace, content);
  const emailSubject = useEmailSubject(workspace, content);

  const change = (part: Partial<SubjectTest>) => choose({ subjectTest: completeSubjectTest({ ...test, ...part }) });
  const start = () => change({ subjects: [content.subject || emailSubject, ""] });
  const stop = () => {
    const first = test?.subjects[0]?.trim();
    choose({ subjectTest: undefined, subject: (first !== emailSubject && first) || undefined });
  };
  return (
    <Panel title="Subject test">
      <div className={style.stack}>
        <Checkbox
          label="Test several subjects"
          hint={
            local
              ? "A test is not available at each customer’s local time."
              : "A random share of the recipients gets them first, and the rest get the winner."
          }
          checked={test !== undefined}
          disabled={local && !test}
          onChange={({ target }) => (target.checked ? start() : stop())}
        />
        {test && (
          <>
            {review?.untracked && (
              <Notice tone="warn">
                Opens and clicks are not tracked, so the test can’t find a winner. Turn on tracking under{" "}
                <Link to={{ page: "settings", part: "messaging" }}>Messaging</Link>.
              </Notice>
            )}
            <SubjectFields content={content} choose={choose} />
            <WinnerFields test={test} change={change} reached={(review?.reach ?? review?.estimate)?.reached} />
            <MutedText>These subjects replace the email’s own. Nobody gets more than one.</MutedText>
          </>
        )}
      </div>
    </Panel>
  );
}
