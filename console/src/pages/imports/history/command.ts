// The commands that do the same as an upload.
import { shellQuote } from "../../../format/shell";
import type { EventLogMapping, EventLogPreview } from "../../../api/signals/event-logs";

const formatFlags = (flags: readonly (readonly [string, string])[]) =>
  flags.filter(([, value]) => value !== "").map(([flag, value]) => `--${flag} ${shellQuote(value)}`);

function shopExportCommand(file: string, mapping: EventLogMapping): string {
  const flags = formatFlags([
    ["orders-of", mapping.ordersOf],
    ["currency", mapping.currency],
    ["sheet", mapping.sheet],
    ["encoding", mapping.encoding],
    ["time-zone", mapping.timeZone],
    ["date-order", mapping.dateOrder],
  ]);
  return `sojourn signal import ${shellQuote(file)} ${flags.join(" ")}`;
}

/** The command that does the same, for files that arrive regularly. */
export function cliCommand(
  file: string,
  mapping: EventLogMapping,
  definition: string,
  { format, types }: EventLogPreview,
): string {
  if (mapping.ordersOf !== "") return shopExportCommand(file, mapping);
  const hasOwnFields = format === "cloudevents";
  const isEvents = mapping.stageColumns.length === 0 && !hasOwnFields;
  const flags = [
    ["sheet", mapping.sheet],
    ["encoding", mapping.encoding],
    ["object-type", mapping.objectType],
    ["customer", `${mapping.identifier}=${mapping.customer}`],
    ["type", isEvents ? mapping.activity : ""],
    ["type-const", isEvents && mapping.activity === "" ? (types[0] ?? mapping.constantActivity) : ""],
    ["time", isEvents ? mapping.time : ""],
    ["time-of-day", isEvents ? mapping.timeOfDay : ""],
    ...mapping.stageColumns.map((stage) => ["stage-column", stage] as const),
    ["id", hasOwnFields ? "" : mapping.id],
    ["gather", mapping.gather],
    ["order-total", mapping.orderTotal],
    ["item-total", mapping.itemTotal],
    ["item-price", mapping.itemPrice],
    ["item-quantity", mapping.itemQuantity],
    ["time-zone", mapping.timeZone],
    ["date-order", mapping.dateOrder],
    ["missing", mapping.missing.join(",")],
    ...mapping.consent.map((answer) => ["consent", answer] as const),
    ...mapping.textColumns.map((name) => ["text-column", name] as const),
    ["paths", definition],
  ] as const;
  const given = formatFlags(flags);
  if (format === "table" && isEvents && mapping.gather === "" && mapping.id === "") given.push("--no-gather");
  return `sojourn signal import ${shellQuote(file)} --history ${given.join(" ")}`;
}
