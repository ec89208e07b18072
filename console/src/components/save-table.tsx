// The buttons that save a table as a file.
import { Button } from "./button";
import { asTextFormula, type Cell, formatCsv, downloadBlob, saveCsv } from "./csv";
import { ErrorBox } from "./panel";
import style from "./table.module.css";
import { useWrite } from "./write";

type CellRows = readonly (readonly Cell[])[];

interface SaveTableProps {
  /** The file's name, without an extension. */
  file: string;
  /** The headings and every row, including those that are not on the page. Rejects with `OperationError`. */
  cells: () => CellRows | Promise<CellRows>;
  /** Escapes a value such as +15550100 in the way that an import undoes. */
  importable?: boolean;
}

export function SaveTable({ file, cells, importable }: SaveTableProps) {
  const { run, busy, error } = useWrite(async (format: "csv" | "xlsx") => {
    const all = await cells();
    if (format === "csv") saveCsv(file, formatCsv(all, importable ? asTextFormula : undefined));
    else downloadBlob(`${file}.xlsx`, await (await import("./workbook")).createWorkbook(all));
  });
  return (
    <div className={style.save}>
      {busy && <small role="status">Exporting…</small>}
      <Button small look="quiet" disabled={busy} onClick={() => run("csv")}>
        Export CSV
      </Button>
      <Button
        small
        look="quiet"
        disabled={busy}
        title="Keeps identifiers such as 007 and +15550100 as text"
        onClick={() => run("xlsx")}
      >
        Export Excel
      </Button>
      {error && <ErrorBox error={error} />}
    </div>
  );
}
