// Actions, described for timelines and dialogs.
import { describeReportedTeam } from "../../document/members";
import { MEMBER_EMAIL_SIGNAL } from "../../format/notices";
import { broadcastOfTemplate, humaniseId } from "../../format/states";
import type { Action } from "../generated/sojourn/v1/types_pb";
import { readJson } from "../core/values";

export interface ActionLabels {
  /** "webhook to scoring". */
  name: string;
  /** When it is queued: "send webhook to scoring". */
  queued: string;
  /** When it has succeeded: "webhook sent". */
  done: string;
  /** A person completes it, and the result says who, with their outcome and notes. */
  manual?: boolean;
  /** It goes to members or accounts, and the result says to how many. */
  isToTeam?: boolean;
}

/** The subject of an email, or the template that supplies it. */
export function subjectOf(body: Uint8Array): string {
  const fields = readJson(body);
  if (typeof fields !== "object" || fields === null) return "";
  const { subject, template } = fields as Record<string, unknown>;
  if (typeof subject === "string") return ` “${subject}”`;
  // A broadcast's own email has no name. Its line already says which broadcast it belongs to.
  if (typeof template !== "string" || broadcastOfTemplate(template) !== undefined) return "";
  return ` “${humaniseId(template)}”`;
}

/** The server reports an email to members as the signal that carries it to each of them. */
export const isMemberEmail = ({ kind, body }: Pick<Action, "kind" | "body">) =>
  kind === "signal" && (readJson(body) as { type?: unknown } | null)?.type === MEMBER_EMAIL_SIGNAL;

export function describeAction({ kind, to, body }: Pick<Action, "kind" | "to" | "body">): ActionLabels {
  const target = (word: string) => (to === "" ? "" : ` ${word} ${to}`);
  const labels = (name: string, verb: string, done: string) => ({ name, queued: `${verb} ${name}`, done });
  const team = kind === "signal" && describeReportedTeam(to);
  if (team) {
    const noun = isMemberEmail({ kind, body }) ? "email" : "signal";
    return { ...labels(`${noun} to ${team}`, "send", `${noun} sent`), isToTeam: true };
  }

  switch (kind) {
    case "email":
      return labels(`email${subjectOf(body)}${target("to")}`, "send", "email sent");
    case "webhook":
    case "signal":
      return labels(`${kind}${target("to")}`, "send", `${kind} sent`);
    case "task":
      return { ...labels(`task${target("for")}`, "create", "task completed"), manual: true };
    case "call":
      return labels(`call${target("to")}`, "make", "call completed");
    case "add_tags":
      return labels("tags", "add", "tags added");
    case "remove_tags":
      return labels("tags", "remove", "tags removed");
    case "log":
      return labels("log entry", "write", "log entry written");
    default:
      return labels(`${kind} request${target("to")}`, "send", `${kind} request sent`);
  }
}

export const actionName = (action: Action | undefined) => (action ? describeAction(action).name : "action");
