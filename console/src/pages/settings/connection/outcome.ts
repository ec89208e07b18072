// The results of saving a connection, which its page shows and the server does not keep.
import { callWrite } from "../../../api";
import { Integrations } from "../../../api/integrations/integrations";
import { OperationError } from "../../../format/api-error";

export interface SaveOutcome {
  name: string;
  warnings: string[];
  /** The signing secret that the console generated. It can never be read again, so the page shows it once. */
  secret?: string;
  /** The application has just accepted the webhook subscription. */
  isSubscribed?: boolean;
}

/** The warnings for which the page has no step of its own. */
export const warningsOf = (response: { warnings: string[]; secretWarnings: string[]; identityWarning: string }) =>
  response.warnings.filter((one) => one !== response.identityWarning && !response.secretWarnings.includes(one));

/** Awaits a step that follows saving. Its failure is only a warning, because the page offers the step again. */
export async function warningsOfStep(step: Promise<string[]>): Promise<string[]> {
  try {
    return await step;
  } catch (thrown) {
    if (!(thrown instanceof OperationError)) throw thrown;
    return [thrown.apiError.detail || thrown.apiError.title];
  }
}

/** Subscribing makes several requests to the application. */
const SUBSCRIBE_TIMEOUT_MS = 30_000;

/** Creates the webhook subscription through the application's API, and returns any warnings. */
export const subscribe = async (workspace: string, name: string) =>
  (await callWrite(Integrations.method.subscribe, { workspace, name }, SUBSCRIBE_TIMEOUT_MS)).warnings;
