// What every form shows about its file: the choices of encoding and sheet, and how the server reads it.
import type { ReactNode } from "react";
import { MutedText, Notice, Panel, SelectField } from "../../components";
import { hasQuestions } from "../../components/consent-columns";
import { EncodingField } from "../../components/encoding-field";
import type { ImportJob, ImportReading } from "../../api/customers/imports";
import style from "./imports.module.css";
import { rewordForConsole } from "./messages";

export interface FileChoices {
  encoding: string;
  sheet: string;
}

interface FileFieldsProps {
  job: ImportJob;
  reading: ImportReading;
  /** Whether the reading is that of the present choices. */
  isCurrent: boolean;
  choices: FileChoices;
  /** The file may then have other columns, so whatever refers to them has to start afresh. */
  choose: (choices: FileChoices) => void;
}

export function FileFields({ job, reading, isCurrent, choices, choose }: FileFieldsProps) {
  const { encoding, sheet } = choices;
  const hasSheets = reading.sheets.length > 1;
  if (!hasSheets && !reading.needsEncoding && encoding === "") return null;

  const sample = reading.encodingSample.map(({ line, text }) => ({ number: Number(line), bytes: text }));
  const isRefused = reading.needsEncoding && (isCurrent || encoding === "");
  return (
    <Panel>
      <div className={style.stack}>
        {hasSheets && (
          <div className={style.fields}>
            <SelectField
              label="Sheet or file"
              value={sheet}
              onChange={({ target }) => choose({ sheet: target.value, encoding: "" })}
            >
              <option value="">Automatic</option>
              {reading.sheets.map((name) => (
                <option key={name} value={name}>
                  {name}
                </option>
              ))}
            </SelectField>
          </div>
        )}
        <EncodingField
          file={{ name: job.files[0]?.name ?? "", encoding, sample }}
          refusal={isRefused ? reading.problem.replace(" with --encoding", "") : undefined}
          choose={(next) => choose({ sheet, encoding: next })}
        />
      </div>
    </Panel>
  );
}

export const ReadingNotes = ({ notes }: { notes: readonly string[] }) =>
  [...new Set(notes)].map((note) => (
    <Notice key={note} tone="warn">
      {rewordForConsole(note)}
    </Notice>
  ));

/** Why the file cannot be imported, unless the fields for its encoding or consent already say so. */
export function ReadingProblem({ reading }: { reading: ImportReading }) {
  const { problem, needsEncoding, consentColumns } = reading;
  if (problem === "" || needsEncoding || hasQuestions(consentColumns)) return null;
  return <Notice tone="bad">{rewordForConsole(problem)}</Notice>;
}

/** The text beside a form's last button, which is disabled while the file is read with changed options. */
export const ButtonHint = ({ isReading, children }: { isReading: boolean; children: ReactNode }) => (
  <MutedText>{isReading ? "Reading the file…" : children}</MutedText>
);
