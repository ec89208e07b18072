// The choice of a text file's encoding, with a preview of the lines that it affects.
import { useMemo } from "react";
import { encodings, previewLines, type SampledFile, type TextFile } from "./encodings";
import { formatNumber } from "../format/numbers";
import { toSentence } from "../format/states";
import style from "./encoding-field.module.css";
import { SelectField } from "./field";

/** Only the server unpacks these. */
const COMPRESSED_NAME_PATTERN = /\.(gz|xz|zip)$/i;

interface EncodingFieldProps {
  label?: string;
  file: TextFile | SampledFile;
  /** Why the file cannot be read in its present encoding. */
  refusal: string | undefined;
  disabled?: boolean;
  choose: (encoding: string) => void;
}

function Preview({ file }: Pick<EncodingFieldProps, "file">) {
  const lines = useMemo(() => previewLines(file), [file]);
  return (
    <div className={style.preview} role="group" aria-label={`Preview of ${file.name}`} aria-live="polite">
      {lines.map(({ number, text }) => (
        <p key={number}>
          <span>Line {formatNumber(number)}</span> <code>{text}</code>
        </p>
      ))}
    </div>
  );
}

/** Appears when a file is refused, and stays once the user has chosen. */
export function EncodingField({ label = "Encoding", file, refusal, disabled, choose }: EncodingFieldProps) {
  if (refusal === undefined && file.encoding === "") return null;

  const isCompressed = "content" in file && COMPRESSED_NAME_PATTERN.test(file.name);
  const hint = isCompressed
    ? "To preview the text in each encoding, unpack the file and select it again."
    : "Check that these lines look right. If they don’t, try another encoding.";
  return (
    <div className={style.encoding}>
      <SelectField
        label={label}
        hint={hint}
        error={refusal && toSentence(refusal)}
        disabled={disabled}
        value={file.encoding || "utf-8"}
        onChange={({ target }) => choose(target.value)}
      >
        {encodings.map(([value, title]) => (
          <option key={value} value={value}>
            {title}
          </option>
        ))}
      </SelectField>
      {!isCompressed && <Preview file={file} />}
    </div>
  );
}
