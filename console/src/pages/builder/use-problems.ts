// The problems of a journey, from the server's lint and the builder's own checks, located in the code, on cards and at fields.
import { useEffect, useMemo, useState } from "react";
import {
  type Path,
  type Span,
  type Value,
  parseProblemPath,
  parseJourney,
  spanAtPath,
  textOf,
  valueAt,
  isWithinPath,
} from "../../document";
import { isActionKind } from "../../document/actions";
import type { ProblemMarker } from "../../components/drawing";
import type { EditorProblem } from "../../components/editor";
import { Journeys, type Problem as ServerProblem, Problem_Code, call, toApiError } from "../../api";
import { findStarterEmail } from "../../email/designs/starter-emails";
import { NUDGE_SIGNAL_PREFIX } from "../../format/notices";
import { type ValidationFinding, checkJourney } from "./checks";
import { type EmailEdits, editsToRequest } from "./email-edits";
import { rewordProblem } from "./plain-problems";
import { checkEmailActivity } from "./signal-data/email-activity";
import { checkRecordKey } from "./signal-data/record-key";
import { type SignalDataContext, checkSignalFields } from "./signal-data/sync";
import { checkEarlyUnsubscribes } from "./steps/early-unsubscribes";
import { checkMissedConversions } from "./steps/missed-conversions";
import { checkMistimedConditions } from "./steps/mistimed-tests";
import { type PropertiesBySignal, checkVariableSignals } from "./variable-signals";

export interface LocatedProblem extends EditorProblem, ValidationFinding {
  key: string;
  line: number;
  /** The stage and transition it concerns. */
  mark?: ProblemMarker;
  /** No form shows the key it concerns, so it has to be fixed in the code. */
  inCode: boolean;
}

interface ValidationResult {
  text: string;
  problems: readonly ServerProblem[];
  /** Why the server could not check the text. */
  failed?: string;
  /** Whether the language has a key at this path. */
  isKey: (path: Path) => boolean;
}

async function validateOnServer(
  workspace: string,
  text: string,
  emails: EmailEdits,
  signal?: AbortSignal,
): Promise<ValidationResult> {
  // The schema is only needed to place the server's problems, so it is loaded with the first of them.
  const [{ problems }, { schemasAt }] = await Promise.all([
    call(Journeys.method.validate, { workspace, text, edited: editsToRequest(emails) }, signal),
    import("../../document/schema"),
  ]);
  return { text, problems, isKey: (path) => schemasAt(path).length > 0 };
}

/** Validates 250 ms after the last change. Only the response for the newest text counts. */
function useServerValidation(workspace: string, text: string, emails: EmailEdits): ValidationResult | undefined {
  const [validated, setValidated] = useState<ValidationResult>();
  useEffect(() => {
    const control = new AbortController();
    const timer = setTimeout(() => {
      validateOnServer(workspace, text, emails, control.signal).then(
        (result) => {
          if (!control.signal.aborted) setValidated(result);
        },
        (error: unknown) => {
          if (!control.signal.aborted)
            setValidated((last) => ({
              problems: [],
              isKey: () => true,
              ...last,
              text,
              failed: toApiError(error).title,
            }));
        },
      );
    }, 250);
    return () => {
      clearTimeout(timer);
      control.abort();
    };
  }, [workspace, text, emails]);
  return validated;
}

/** The server counts columns in characters, the browser in UTF-16 code units. */
function wordAt(text: string, line: number, column: number): Span {
  let start = 0;
  for (let at = 1; at < line; at += 1) {
    const next = text.indexOf("\n", start);
    if (next < 0) break;
    start = next + 1;
  }
  const end = text.indexOf("\n", start);
  const words = text.slice(start, end < 0 ? undefined : end);
  const before = [...words].slice(0, Math.max(0, column - 1)).join("").length;
  const word = /^[^\s,}\]]*/.exec(words.slice(before))?.[0].length ?? 0;
  return { from: start + before, to: start + before + Math.max(1, word) };
}

/** The span of a value, or of the first line of its nearest parent if the key is absent. */
function nearestSpan(text: string, path: Path): Span {
  for (let length = path.length; length > 0; length -= 1) {
    const span = spanAtPath(text, path.slice(0, length));
    if (span) return { from: span.from, to: Math.min(span.to, `${text}\n`.indexOf("\n", span.from)) };
  }
  return { from: 0, to: 0 };
}

/** The part of a server path that the forms show: without unknown keys, and without an index into a single value. */
function formPath(path: Path, root: Value, isKey: ValidationResult["isKey"]): { path: Path; inCode: boolean } {
  const known: (string | number)[] = [];
  let inAction = false;
  for (const step of path) {
    if (typeof step === "number" && !Array.isArray(valueAt(root, known))) continue;
    if (!inAction && !isKey([...known, step])) return { path: known, inCode: true };
    inAction ||= typeof known.at(-1) === "number" && isActionKind(String(step));
    known.push(step);
  }
  return { path: known, inCode: known.length === 0 };
}

/** Whether a finding already says what the server's message says. */
function findingDuplicatesServerProblem(
  { path: own, blank, replaces }: ValidationFinding,
  path: Path,
  { code, missingKeys }: ServerProblem,
): boolean {
  if (replaces && isWithinPath(path, replaces.path) && replaces.code === code) return true;
  return blank && (isWithinPath(path, own) || (isWithinPath(own, path) && missingKeys.includes(String(own.at(-1)))));
}

function locateProblem(
  text: string,
  problem: ValidationFinding & Partial<LocatedProblem>,
  index: number,
): LocatedProblem {
  const { path, message, warning } = problem;
  const { from, to } = problem.from === undefined ? nearestSpan(text, path) : (problem as Span);
  const reading = parseJourney(text);
  const stage = "journey" in reading ? reading.journey.stages.find((s) => isWithinPath(path, s.path)) : undefined;
  const way = stage?.ways.find((w) => isWithinPath(path, w.path));
  return {
    help: "",
    inCode: false,
    ...problem,
    from,
    to,
    key: `${index} ${path.join(".")} ${message}`,
    line: text.slice(0, from).split("\n").length,
    ...(stage && { mark: { stage: stage.name, way: way?.number, text: message.replaceAll("`", ""), warning } }),
  };
}

function serverProblems({ text, problems, isKey }: ValidationResult): LocatedProblem[] {
  const reading = parseJourney(text);
  const { journey, value } = "journey" in reading ? reading : { journey: undefined, value: null };
  const own = journey ? checkJourney(value) : [];
  return problems.flatMap((problem, index) => {
    const { path, line, column, message, help, warning } = problem;
    const place = formPath(parseProblemPath(path, journey), value, isKey);
    if (own.some((finding) => findingDuplicatesServerProblem(finding, place.path, problem))) return [];
    // A nudge's signal cannot arrive until the nudge is published.
    if (problem.code === Problem_Code.UNSEEN_SIGNAL_TYPE && problem.signalType.startsWith(NUDGE_SIGNAL_PREFIX))
      return [];
    // Publishing saves a starter's emails.
    if (problem.code === Problem_Code.MISSING_TEMPLATE && findStarterEmail(textOf(valueAt(value, place.path))))
      return [];
    const span = line === 0 ? undefined : wordAt(text, line, column);
    const reworded = journey && rewordProblem(message, place.path, journey);
    const inCode = place.inCode && !reworded?.path;
    return [
      locateProblem(text, { ...place, ...span, message, help, ...reworded, inCode, warning, blank: false }, index),
    ];
  });
}

function ownFindings(text: string, properties: PropertiesBySignal, signalData: SignalDataContext) {
  const reading = parseJourney(text);
  const own = "value" in reading ? checkJourney(reading.value) : [];
  if ("journey" in reading) own.push(...checkVariableSignals(reading.journey, reading.value, properties));
  if ("journey" in reading)
    own.push(...checkMissedConversions(reading.journey), ...checkMistimedConditions(reading.journey));
  if ("journey" in reading) {
    const { journey, value } = reading;
    own.push(...checkSignalFields(journey, value, signalData), ...checkRecordKey(journey, value, signalData));
    own.push(...checkEarlyUnsubscribes(journey, value), ...checkEmailActivity(journey, value));
  }
  return own;
}

/** Checks a text once, as `useProblems` does while it is edited. Rejects if the server cannot check it. */
export async function findProblems(
  workspace: string,
  text: string,
  emails: EmailEdits,
  properties: PropertiesBySignal,
  signalData: SignalDataContext,
): Promise<LocatedProblem[]> {
  const own = ownFindings(text, properties, signalData).map((finding, index) => locateProblem(text, finding, index));
  return [...own, ...serverProblems(await validateOnServer(workspace, text, emails))];
}

export interface ProblemsState {
  /** Errors first, then in the order of the text. */
  list: readonly LocatedProblem[];
  errors: number;
  /** The server has not responded yet. */
  pending: boolean;
  /** Why the server could not check the text. */
  failed: string | undefined;
}

export const ID_TAKEN_MESSAGE = "Another journey or draft already uses this ID.";

export function useProblems(
  workspace: string,
  text: string,
  emails: EmailEdits,
  idTaken: boolean,
  properties: PropertiesBySignal,
  signalData: SignalDataContext,
): ProblemsState {
  const validated = useServerValidation(workspace, text, emails);
  const fromServer = useMemo(() => (validated ? serverProblems(validated) : []), [validated]);
  return useMemo(() => {
    const own = ownFindings(text, properties, signalData);
    if (idTaken) own.push({ path: ["journey"], message: ID_TAKEN_MESSAGE, warning: false, blank: false });
    const list = [...own.map((finding, index) => locateProblem(text, finding, index)), ...fromServer].toSorted(
      (a, b) => Number(a.warning) - Number(b.warning) || a.from - b.from,
    );
    return { list, errors: list.filter((p) => !p.warning).length, pending: !validated, failed: validated?.failed };
  }, [text, idTaken, properties, signalData, fromServer, validated]);
}
