// Writes the goal and the order of steps that were chosen on the map into a path definition.
import { applyEdit, parseDefinition, setOrRemove } from "./model";

const toYamlList = (items: readonly string[]) => `[${items.map((item) => JSON.stringify(item)).join(", ")}]`;

/** A definition that shows these signal types as *All signals* does. */
export const definitionOfSteps = (name: string, title: string, types: readonly string[]) =>
  `paths: ${JSON.stringify(name)}\ntitle: ${JSON.stringify(title)}\ntouchpoints: ${toYamlList(types)}\nends: { after: never }\n`;

/**
 * An empty order removes the key. If possible, the other lines stay exactly as they are, because an import extends its
 * definition only as long as they do.
 */
export function withGoalAndOrder(text: string, goal: string, order: readonly string[]): string {
  const edited = applyEdit(text, (document) => {
    setOrRemove(["goal"], goal)(document);
    setOrRemove(["order"], order)(document);
  });

  const others = `${text.trimEnd()}\n`.replaceAll(/^(?:goal|order):.*\r?\n/gm, "");
  const appended = `${others}goal: ${JSON.stringify(goal)}\n${order.length > 0 ? `order: ${toYamlList(order)}\n` : ""}`;
  const read = parseDefinition(appended);
  return read && JSON.stringify(read) === JSON.stringify(parseDefinition(edited)) ? appended : edited;
}
