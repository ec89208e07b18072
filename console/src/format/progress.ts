/** How far the server has got with a long report. */
export interface ReportProgress {
  /** The current step, in words. */
  step: string;
  /** How much of that step is done, if the server knows. */
  percent?: number;
}

/** Reads the metadata of the error with which the server says that a report is not ready yet. */
export function parseProgress(metadata: ReadonlyMap<string, string>): ReportProgress {
  const percent = metadata.has("percent") ? Number(metadata.get("percent")) : undefined;
  if (metadata.get("step") !== "computing") return { step: "Reading history", percent };

  const pass = Number(metadata.get("pass"));
  return { step: pass > 1 ? `Computing the report, pass ${pass}` : "Computing the report", percent };
}
