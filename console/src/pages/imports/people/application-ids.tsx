// Lets the user say which column has the IDs of each connected application.
import { MutedText, Panel, SelectField } from "../../../components";
import {
  type AudienceColumn,
  ColumnRole,
  type IdColumnQuestion,
  type ImportSource,
} from "../../../api/audiences/audiences";
import style from "../imports.module.css";

const NO_COLUMN = -1;
const UNANSWERED = -2;

/** The position of the column that is mapped to this identifier, or -1. */
const findMappedColumn = (columns: readonly AudienceColumn[], identifier: string) =>
  columns.findIndex(
    ({ role, name }) => name === identifier && (role === ColumnRole.KEY || role === ColumnRole.IDENTIFIER),
  );

/** The questions that the user has yet to answer, without the identifiers that they have decided on. */
export function openIdQuestions(
  questions: readonly IdColumnQuestion[],
  columns: readonly AudienceColumn[],
  decided: readonly string[],
): IdColumnQuestion[] {
  const isOpen = (identifier: string) =>
    !decided.includes(identifier) && findMappedColumn(columns, identifier) === NO_COLUMN;
  return questions
    .filter(({ column }) => columns[column]?.linkedIdentifier === "")
    .map((question) => ({ ...question, identifiers: question.identifiers.filter(isOpen) }))
    .filter(({ identifiers }) => identifiers.length > 0);
}

/** Makes the column at `chosen` the only one that supplies this identifier, or none if that is -1. */
export const linkColumn = (columns: readonly AudienceColumn[], identifier: string, chosen: number) =>
  columns.map((column, index) => {
    if (index === chosen) return { ...column, linkedIdentifier: identifier };
    return column.linkedIdentifier === identifier ? { ...column, linkedIdentifier: "" } : column;
  });

interface Props {
  sources: readonly ImportSource[];
  columns: readonly AudienceColumn[];
  questions: readonly IdColumnQuestion[];
  choose: (identifier: string, column: number) => void;
}

function IdColumnField({ source, columns, questions, choose }: Omit<Props, "sources"> & { source: ImportSource }) {
  const { title, identifier } = source;
  const mapped = findMappedColumn(columns, identifier);
  const linked = columns.findIndex(({ linkedIdentifier }) => linkedIdentifier === identifier);
  const current = mapped === NO_COLUMN ? linked : mapped;
  const question = questions.find(({ identifiers }) => identifiers.includes(identifier));
  return (
    <SelectField
      label={`${title} ID column`}
      hint={
        question
          ? `Does “${columns[question.column]?.heading}” have the IDs from ${title}? Choose it, or None.`
          : columns[current]?.samples.join(" · ")
      }
      value={question ? UNANSWERED : current}
      disabled={mapped !== NO_COLUMN}
      onChange={({ target }) => choose(identifier, Number(target.value))}
    >
      {question && (
        <option value={UNANSWERED} disabled>
          Choose
        </option>
      )}
      <option value={NO_COLUMN}>None</option>
      {columns.map(({ heading }, index) => (
        // oxlint-disable-next-line react/no-array-index-key -- a file can repeat a heading
        <option key={index} value={index}>
          {heading}
        </option>
      ))}
    </SelectField>
  );
}

export function ApplicationIdsPanel({ sources, ...props }: Props) {
  const linked = sources.filter((source) => source.linked);
  if (linked.length === 0) return null;
  return (
    <Panel title="Connected applications" beside={<MutedText>Their events find people by these IDs</MutedText>}>
      <div className={style.fields}>
        {linked.map((source) => (
          <IdColumnField key={source.name} source={source} {...props} />
        ))}
      </div>
    </Panel>
  );
}
