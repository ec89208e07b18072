// Shows which columns of a file are read as consent, and takes the user's answers in the form of `--consent`.
import { toSentence } from "../format/states";
import { SelectField } from "./field";
import { Notice } from "./notice";
import style from "./consent-columns.module.css";

interface ConsentColumn {
  name: string;
  question: string;
  unknownValues: string[];
}

const columnMeanings = [
  ["opt-in", "Yes means subscribed"],
  ["opt-out", "Yes or a date means unsubscribed"],
  ["sms-opt-in", "Yes means subscribed to SMS"],
  ["sms-opt-out", "Yes means unsubscribed from SMS"],
  ["labels", "Only values like “unsubscribed” count"],
  ["ignore", "Not about consent"],
] as const;

const valueMeanings = [
  ["subscribed", "May be contacted"],
  ["unsubscribed", "Must not be contacted"],
  ["bounced", "The address bounced"],
  ["complained", "Reported spam"],
] as const;

const answerSubject = (answer: string) => answer.slice(0, answer.lastIndexOf("="));

export const hasQuestions = (columns: readonly ConsentColumn[]) => columns.some(({ question }) => question !== "");

interface Props {
  columns: readonly ConsentColumn[];
  answers: readonly string[];
  set: (answers: string[]) => void;
}

export function ConsentColumns({ columns, answers, set }: Props) {
  const field = (subject: string, label: string, none: string, meanings: readonly (readonly [string, string])[]) => (
    <SelectField
      key={subject}
      label={label}
      value={answers.find((answer) => answerSubject(answer) === subject)?.slice(subject.length + 1) ?? ""}
      onChange={({ target }) => {
        const others = answers.filter((answer) => answerSubject(answer) !== subject);
        set(target.value === "" ? others : [...others, `${subject}=${target.value}`]);
      }}
    >
      <option value="">{none}</option>
      {meanings.map(([meaning, words]) => (
        <option key={meaning} value={meaning}>
          {words}
        </option>
      ))}
    </SelectField>
  );
  const explained = answers
    .filter((answer) => valueMeanings.some(([meaning]) => answer.endsWith(`=${meaning}`)))
    .map(answerSubject);
  return (
    <div className={style.columns}>
      {columns.map(({ name, question, unknownValues }, index) => {
        const own = explained.filter((subject) => subject.startsWith(`${name}:`));
        const values = new Set([...unknownValues, ...own.map((subject) => subject.slice(name.length + 1))]);
        return (
          // oxlint-disable-next-line react/no-array-index-key -- a file can repeat a heading
          <div key={index} className={style.columns}>
            {question !== "" && (
              <Notice tone="warn">{toSentence(question)} Choose below how to read the column or its values.</Notice>
            )}
            <div className={style.fields}>
              {field(name, `How to read “${name}”`, "Detect automatically", columnMeanings)}
              {[...values]
                .toSorted()
                .map((value) => field(`${name}:${value}`, `Meaning of “${value}”`, "Choose a meaning", valueMeanings))}
            </div>
          </div>
        );
      })}
    </div>
  );
}
