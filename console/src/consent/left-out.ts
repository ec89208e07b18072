import type { ConsentRequirement, ConsentTotals } from "../api/messaging/consent";
import { formatNumber } from "../format/numbers";

/** Says how many of today's customers a choice leaves out. */
export function describeLeftOut(requirement: ConsentRequirement, { subscribed, neverAsked }: ConsentTotals): string {
  if (neverAsked === 0n) return "This leaves out nobody whom you can email today.";

  const total = subscribed + neverAsked;
  const people = total === 1n ? "The only person" : `${formatNumber(neverAsked)} of the ${formatNumber(total)} people`;
  const subject = `${people} with a usable address ${neverAsked === 1n ? "was" : "were"} never asked`;
  switch (requirement) {
    case "none":
      return `${subject}, and will get broadcasts and journeys’ messages anyway.`;
    case "broadcasts":
      return `${subject}, and will be left out of broadcasts.`;
    case "all":
      return `${subject}, and will get only transactional messages.`;
  }
}
