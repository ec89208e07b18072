// Puts titles in place of the IDs in a report. The server keeps the IDs, which programs and filters rely on.
import { useRoute } from "../../../routing";
import { type Card, type CardHeading, CardHeadingKind, type CardResult } from "../../../api/analytics/dashboards";
import { type TitleLookup, useTitleLookup } from "../../../api/journeys/titles";
import { broadcastOfTemplate, humaniseId, isGeneratedJourney } from "../../../format/states";
import { FIRST_TIME_PROPERTY, hasEmails } from "./cards";

type Titles = Pick<TitleLookup, "journey" | "broadcast">;

const isId = (text: string) => /^[a-z][\w.-]*$/.test(text);

/** A message goes by its template's ID, or else by its subject. */
function messageTitle(message: string, names: Titles): string {
  if (message.startsWith("@confirmation")) return "Confirmation email";
  const broadcast = broadcastOfTemplate(message);
  if (broadcast !== undefined) return names.broadcast(broadcast);
  return isId(message) ? humaniseId(message) : message;
}

const firstTimeTitles = new Map([
  ["true", "First time"],
  ["false", "Repeat"],
]);

const earlierTitles = new Map([
  ["true", "Yes"],
  ["false", "No"],
]);

function propertyValueTitle(property: string | undefined, value: string, names: Titles): string {
  if (property?.startsWith("earlier.")) return earlierTitles.get(value) ?? value;
  switch (property) {
    case FIRST_TIME_PROPERTY:
      return firstTimeTitles.get(value) ?? value;
    case "event.journey":
      return isId(value) ? names.journey(value) : value;
    case "event.broadcast":
      return names.broadcast(value);
    case "event.message":
    case "event.template":
      return messageTitle(value, names);
    case "event.full_name": {
      const [, journey, message = ""] = /^([\w.-]+): (.*)/s.exec(value) ?? [];
      if (journey === undefined) return value;
      return isGeneratedJourney(journey)
        ? names.journey(journey)
        : `${names.journey(journey)}: ${messageTitle(message, names)}`;
    }
    default:
      return value;
  }
}

/** Gives the title of each of a property's values. Values that share a title also show their IDs. */
export function valueTitles(property: string | undefined, values: readonly string[], names: Titles) {
  const titleOf = (value: string) => propertyValueTitle(property, value, names);
  const titles = [...new Set(values)].map(titleOf);
  return (value: string) => {
    const title = titleOf(value);
    const isShared = titles.indexOf(title) !== titles.lastIndexOf(title);
    return isShared && title !== value ? `${title} (${value})` : title;
  };
}

export const useValueTitles = (): Titles => useTitleLookup(useRoute().workspace);

function rowProperty({ type, by, channel }: Card): string | undefined {
  if (type === "attribution") return channel;
  if (type !== "emails") return by;
  if (by === "journey") return "event.journey";
  return by === undefined || by === "message" ? "event.full_name" : by;
}

export function withTitledHeadings(card: Card, result: CardResult, names: Titles): CardResult {
  if (!hasEmails(card)) return result;

  const titler = (property: string | undefined, headings: (CardHeading | undefined)[]) => {
    const titleOf = valueTitles(
      property,
      headings.map((heading) => heading?.label ?? ""),
      names,
    );
    return (heading: CardHeading) =>
      heading.kind === CardHeadingKind.VALUE ? { ...heading, label: titleOf(heading.label) } : heading;
  };
  // A funnel's split is in its rows.
  const isSplitFunnel = card.type === "funnel" && card.split !== undefined;
  const titleRow = titler(
    isSplitFunnel ? card.split : rowProperty(card),
    result.rows.map(({ heading }) => heading),
  );
  return {
    ...result,
    rows: result.rows.map((row) => ({ ...row, heading: row.heading && titleRow(row.heading) })),
    columns: isSplitFunnel ? result.columns : result.columns.map(titler(card.split, result.columns)),
  };
}

const emailCountCaptions = new Map([
  ["", "Emails sent"],
  ["event.opened", "Emails that were opened"],
  ["event.clicked", "Emails that were clicked"],
  ["event.bounced", "Emails that bounced"],
  ["event.unsubscribed", "Emails that led to an unsubscribe"],
]);

/** What a card counts, and in which period. `isFiltered` says that a value is chosen in one of the dashboard's filters. */
export function cardCaption(card: Card, { metric, scope }: Pick<CardResult, "metric" | "scope">, isFiltered: boolean) {
  const countsEmails = card.metric === "events" && card.activities?.join() === "email.sent";
  const { where = {} } = card;
  const testsOnlyFlags = Object.values(where).every((wanted) => ["1", "true"].includes(String(wanted)));
  const caption = countsEmails && testsOnlyFlags ? emailCountCaptions.get(Object.keys(where).join()) : undefined;
  if (caption === undefined) return { metric, scope };

  return { metric: caption, scope: isFiltered || card.filter?.length ? scope : scope.replace(/, filtered$/, "") };
}
