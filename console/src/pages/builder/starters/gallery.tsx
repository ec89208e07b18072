// Offers the starter journeys on a blank canvas.
import { applyChanges, parsePlainValue, setAtPath, textOf, valueAt } from "../../../document";
import { duplicateJourney } from "../../../document/duplicate";
import { firstUnusedId, slugify } from "../../../document/ids";
import { prepareNewJourney } from "../../../document/new-journey";
import type { Edit } from "../edits";
import { BLANK_TITLE } from "../gestures";
import { clusterFeatureLevel } from "../../../api/access/session";
import style from "./starters.module.css";
import { type Starter, starters } from "./starters";

/** Replaces the blank journey, but keeps its time zone and a name that has already been typed. */
const applyStarter =
  (starter: Starter, takenIds: readonly string[], notice: string): Edit =>
  (text) => {
    const typed = textOf(valueAt(parsePlainValue(text), ["title"]));
    const title = typed === "" || typed === BLANK_TITLE ? starter.title : typed;
    const source = prepareNewJourney(starter.text, clusterFeatureLevel());
    const copy = duplicateJourney(source, firstUnusedId(slugify(title, "journey"), takenIds), title);
    const zone = valueAt(parsePlainValue(copy), ["zone"]) ?? valueAt(parsePlainValue(text), ["zone"]);
    const insert = zone === undefined ? copy : applyChanges(copy, setAtPath(copy, ["zone"], zone));
    return { changes: [{ from: 0, to: text.length, insert }], notice };
  };

interface StarterGalleryProps {
  takenIds: readonly string[];
  act: (edit: Edit) => void;
  setTests: (tests: string) => void;
}

export default function StarterGallery({ takenIds, act, setTests }: StarterGalleryProps) {
  const start = (starter: Starter) => {
    act(
      applyStarter(
        starter,
        takenIds,
        `Started from ${starter.title}. Its emails are saved when you edit them or publish.`,
      ),
    );
    setTests(starter.tests);
  };
  return (
    <section className={style.gallery} aria-label="Starter journeys">
      <h2>Or start from a ready-made journey</h2>
      <ul>
        {starters.map((starter) => (
          <li key={starter.id}>
            <button type="button" onClick={() => start(starter)}>
              <b>{starter.title}</b>
              <span>{starter.description}</span>
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}
