// Display names for stages, journeys and broadcasts.

/** Turns `documents_submitted` into "Documents submitted". */
export function humaniseId(name: string): string {
  const words = name.replaceAll("_", " ");
  return words.charAt(0).toUpperCase() + words.slice(1);
}

/** A message from the server, capitalised and with a full stop. */
export const toSentence = (text: string) =>
  `${text.charAt(0).toUpperCase()}${text.slice(1)}${/[.!?]$/.test(text) ? "" : "."}`.replaceAll(/`([^`]*)`/g, "“$1”");

/**
 * A journey's display title. The server returns an untitled journey's name as its title, so that counts as no title.
 */
export function journeyTitle(
  { name, title = "" }: { name: string; title?: string },
  broadcastTitle = broadcastNameInWords,
): string {
  const broadcast = broadcastOfJourney(name);
  if (broadcast !== undefined) return `Broadcast “${broadcastTitle(broadcast)}”`;
  const form = formOfJourney(name);
  if (form !== undefined) return `Sign-up form “${humaniseId(form)}”`;
  const template = templateOfJourney(name);
  if (template !== undefined) return `Transactional email “${humaniseId(template)}”`;
  const sender = senderOfJourney(name);
  if (sender !== undefined) return `Account email from “${humaniseId(sender)}”`;
  return title === "" || title === name ? humaniseId(name) : title;
}

/** The broadcast that a journey was generated for, if any. */
export const broadcastOfJourney = (journey: string) => /^broadcast\.(.+)/.exec(journey)?.[1];

/** The sign-up form whose confirmation email a journey sends, if any. */
export const formOfJourney = (journey: string) => /^form\.(.+)/.exec(journey)?.[1];

/** The template whose transactional emails a journey sends, if any. */
export const templateOfJourney = (journey: string) => /^message\.(.+)/.exec(journey)?.[1];

/** The account's journey whose emails a journey delivers to members, if any. */
export const senderOfJourney = (journey: string) => /^members\.(.+)/.exec(journey)?.[1];

/** The generated journey that delivers a journey's emails to members. */
export const membersJourneyOf = (sender: string) => `members.${sender}`;

export const isGeneratedJourney = (journey: string) =>
  [broadcastOfJourney, formOfJourney, templateOfJourney, senderOfJourney].some((of) => of(journey) !== undefined);

/** The broadcast whose own email a template name stands for, if any. */
export const broadcastOfTemplate = (template: string) => /^broadcast:(\S+)$/.exec(template)?.[1];

/** For a broadcast without a title: `spring_sale-2027-03-01` becomes "Spring sale, 2027-03-01". */
export function broadcastNameInWords(name: string): string {
  const [, words = name, day] = /^(.+)-(\d{4}-\d\d-\d\d)$/.exec(name) ?? [];
  return humaniseId(words.replaceAll(/(?<!\d)-|-(?!\d)/g, " ")) + (day ? `, ${day}` : "");
}
