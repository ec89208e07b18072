// Whether a workspace can use a ready journey, and whether it already does.
import { Journeys, JourneyState, useRead } from "../../../api";
import type { ReadyJourney } from "../../../api/journeys/ready";
import { buttonClass } from "../../../components";
import { toSentence } from "../../../format/states";
import { Link, type Route } from "../../../routing";
import style from "./ready.module.css";

export interface ExistingJourney {
  name: string;
  state: "on" | "off" | "draft";
  route: Route;
}

/** Returns a lookup of the journey or draft that has a ready journey's name, once the published journeys are known. */
export function useExistingJourneys(workspace: string) {
  const read = useRead(Journeys.method.list, { workspace });
  const published = read.data?.journeys ?? (read.error && []);
  if (!published) return undefined;

  return ({ existing: name }: ReadyJourney): ExistingJourney | undefined => {
    if (name === "") return undefined;
    const live = published.find((journey) => journey.name === name);
    if (!live) return { name, state: "draft", route: { page: "builder", draft: name } };
    return { name, state: live.state === JourneyState.ACTIVE ? "on" : "off", route: { page: "journey", name } };
  };
}

/** The two ways to get a signal with a meaning that is missing. */
export const MeaningLinks = () => (
  <div className={style.buttons}>
    <Link to={{ page: "integrations" }} className={buttonClass({ small: true })}>
      Connect an application
    </Link>
    <Link to={{ page: "catalogue" }} className={buttonClass({ small: true })}>
      Give a signal a meaning
    </Link>
  </div>
);

export const Unavailable = ({ journey }: { journey: ReadyJourney }) => (
  <div className={style.unavailable}>
    <p>{toSentence(journey.unavailable)}</p>
    {journey.missingMeanings.length > 0 && <MeaningLinks />}
  </div>
);
