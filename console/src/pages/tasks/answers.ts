// Suggests outcomes for a task, and converts a typed outcome into the result that the journey receives.

const defaultAnswers = ["yes", "no"];

/**
 * The strings that a journey compares an action's result with, or *yes* and *no* if there are none. Empty if the
 * journey never reads the result.
 */
export function suggestedAnswers(journey: string, awaited: string): string[] {
  const result = `action\\.${awaited.replaceAll(/\W/g, "\\$&")}\\.result\\b`;
  if (awaited === "" || !new RegExp(result).test(journey)) return [];
  const text = `"([^"\\n{}]{1,40})"|'([^'\\n{}]{1,40})'`;
  const found = [...journey.matchAll(new RegExp(`${result}\\s*[=!]=\\s*(?:${text})`, "g"))];
  const listed = [...journey.matchAll(new RegExp(`${result}\\s+in\\s+\\[([^\\]]*)\\]`, "g"))].flatMap(
    ([, items = ""]) => [...items.matchAll(new RegExp(text, "g"))],
  );
  const answers = [...new Set([...found, ...listed].map(([, double, single]) => double ?? single ?? ""))];
  return answers.every((answer) => defaultAnswers.includes(answer)) ? defaultAnswers : answers;
}

export type ParsedTaskResult = { json: string; words: string } | { wrong: string };

/** Parses a typed outcome as JSON or text. Text that differs from one of `answers` only in case becomes that answer. */
export function parseResult(typed: string, answers: readonly string[] = []): ParsedTaskResult {
  const text = typed.trim();
  if (text === "") return { json: "", words: "" };
  const answer = answers.find((one) => one === text) ?? answers.find((one) => one.toLowerCase() === text.toLowerCase());
  if (answer !== undefined) return { json: JSON.stringify(answer), words: `the text ${JSON.stringify(answer)}` };
  try {
    const value: unknown = JSON.parse(text);
    const words = typeof value === "string" ? `the text ${text}` : typeof value === "object" ? "JSON" : text;
    return { json: text, words };
  } catch {
    return /^[[{]/.test(text)
      ? { wrong: "This is not valid JSON." }
      : { json: JSON.stringify(text), words: `the text ${JSON.stringify(text)}` };
  }
}
