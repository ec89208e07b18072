// Predicts where a task's outcome takes the customer. Only plain comparisons are evaluated; anything else is "uncertain".

export type Prediction = { kind: "moves"; to: string } | { kind: "stays" } | { kind: "uncertain" };

export interface Outcome {
  status: "done" | "failed";
  result: unknown;
}

interface Definition {
  stages?: { stage?: string; transitions?: Record<string, unknown>[] }[];
}

/** `undefined`: the term can't be evaluated here. */
function evaluate(term: string, action: string, outcome: Outcome): boolean | undefined {
  const [, name, field, operator, double, single] =
    /^action\.(\w+)\.(status|result)\s*([=!]=)\s*(?:"([^"\\]*)"|'([^'\\]*)')$/.exec(term.trim()) ?? [];
  if (name !== action) return undefined;
  const value = field === "status" ? outcome.status : outcome.result;
  if (typeof value !== "string") return value === undefined && operator === "==" ? false : undefined;
  return (value === (double ?? single)) === (operator === "==");
}

/** `values`: the journey as JSON. */
export function nextStage(values: string, stage: string, action: string, outcome: Outcome): Prediction {
  const { stages = [] } = JSON.parse(values || "{}") as Definition;
  for (const { to, when, ...others } of stages.find((one) => one.stage === stage)?.transitions ?? []) {
    const conditions = [when ?? []].flat().map(String);
    if (!conditions.some((condition) => condition.includes(`action.${action}.`))) continue;
    const hasTrigger = Object.keys(others).some((key) => !["do", "title", "name"].includes(key));
    if (hasTrigger || conditions.some((condition) => /\|\||[?(]/.test(condition))) return { kind: "uncertain" };
    const terms = conditions
      .flatMap((condition) => condition.split("&&"))
      .map((term) => evaluate(term, action, outcome));
    if (terms.includes(false)) continue;
    return terms.includes(undefined) ? { kind: "uncertain" } : { kind: "moves", to: String(to) };
  }
  return { kind: "stays" };
}
