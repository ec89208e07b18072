import { broadcastOfJourney, formOfJourney, senderOfJourney, templateOfJourney } from "../format/states";
import type { Route } from "./route";

/** The page of a journey, or of the broadcast, form, transactional email or journey that it was generated for. */
export function journeyRoute(name: string): Route {
  const broadcast = broadcastOfJourney(name);
  if (broadcast !== undefined) return { page: "broadcasts", name: broadcast };
  const template = templateOfJourney(name);
  if (template !== undefined) return { page: "transactional", template };
  const form = formOfJourney(name);
  return form === undefined ? { page: "journey", name: senderOfJourney(name) ?? name } : { page: "forms", name: form };
}
