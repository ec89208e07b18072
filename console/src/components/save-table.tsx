// The buttons that save a table as a file.
import { useState } from "react";
import { type ApiError, Failed } from "../words/api-error";
import { Button } from "./button";
import { type Cell, csvOf, download, save } from "./csv";
import { ErrorBox } from "./panel";
import style from "./table.module.css";

type Cells = readonly (readonly Cell[])[];

interface SaveTableProps {
  /** The file's name, without an extension. */
  file: string;
  /** The headings and every row, including those that are not on the page. Rejects with `Failed`. */
  cells: () => Cells | Promise<Cells>;
}

export function SaveTable({ file, cells }: SaveTableProps) {
  const [{ busy, error }, setState] = useState<{ busy?: boolean; error?: ApiError }>({});
  const run = async (format: "csv" | "xlsx") => {
    setState({ busy: true });
    try {
      const all = await cells();
      if (format === "csv") save(file, csvOf(all));
      else download(`${file}.xlsx`, await (await import("./workbook")).workbookOf(all));
      setState({});
    } catch (thrown) {
      setState(thrown instanceof Failed ? { error: thrown.apiError } : {});
      if (!(thrown instanceof Failed)) throw thrown;
    }
  };
  return (
    <div className={style.save}>
      {busy && <small role="status">Exporting…</small>}
      <Button small look="quiet" disabled={busy} onClick={() => void run("csv")}>
        Export CSV
      </Button>
      <Button
        small
        look="quiet"
        disabled={busy}
        title="Keeps identifiers such as 007 and +15550100 as text"
        onClick={() => void run("xlsx")}
      >
        Export Excel
      </Button>
      {error && <ErrorBox error={error} />}
    </div>
  );
}
