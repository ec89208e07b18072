// Keeps the Downloads service out of the pages that only offer a download.
import type { startDownload as start } from "./downloads";

export const startDownload: typeof start = async (...request) =>
  (await import("./downloads")).startDownload(...request);
