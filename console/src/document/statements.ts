/** Rows that are simply true or false of a customer. `parseCondition` leaves them as expressions. */

/** The labels of each call and of its negation. */
export const statementLabels = {
  first_order: ["This is their first order", "They have ordered before"],
  subscriber: ["Is a subscriber", "Is not a subscriber"],
} as const;

export interface Statement {
  call: keyof typeof statementLabels;
  negated: boolean;
}

export function parseStatement(source: string): Statement | undefined {
  const [, not, call] = /^(!?)\s*(\w+)\(\s*\)$/.exec(source) ?? [];
  return call === "first_order" || call === "subscriber" ? { call, negated: not === "!" } : undefined;
}

export const printStatement = ({ call, negated }: Statement) => `${negated ? "!" : ""}${call}()`;
