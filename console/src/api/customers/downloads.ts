// Downloads of customer lists, which the server authorises and audits before their pages are read.
import { call } from "../core/client";
import { toApiError } from "../core/errors";
import { OperationError } from "../../format/api-error";
import { DownloadList, Downloads } from "../generated/sojourn/v1/downloads_pb";

export { Downloads };

/** Rejects with `OperationError` if the workspace restricts downloads and the user lacks the permission. */
export async function startDownload(workspace: string, list: keyof typeof DownloadList | "PATHS", name = "") {
  try {
    if (list === "PATHS") await call(Downloads.method.startPaths, { workspace });
    else await call(Downloads.method.start, { workspace, list: DownloadList[list], name });
  } catch (error) {
    throw new OperationError(toApiError(error));
  }
}
