// Offers the starter journeys on a blank canvas.
import { Link } from "../../../routing";
import type { Edit } from "../edits";
import style from "./starters.module.css";
import { type Starter, starters, starterText } from "./starters";

export const StarterButtons = ({ choose }: { choose: (starter: Starter) => void }) => (
  <ul className={style.starters}>
    {starters.map((starter) => (
      <li key={starter.id}>
        <button type="button" onClick={() => choose(starter)}>
          <b>{starter.title}</b>
          <span>{starter.description}</span>
        </button>
      </li>
    ))}
  </ul>
);

interface StarterGalleryProps {
  takenIds: readonly string[];
  act: (edit: Edit) => void;
  setTests: (tests: string) => void;
}

export default function StarterGallery({ takenIds, act, setTests }: StarterGalleryProps) {
  const start = (starter: Starter) => {
    act((text) => ({
      changes: [{ from: 0, to: text.length, insert: starterText(starter, text, takenIds) }],
      notice: `Started from ${starter.title}. Its emails are saved when you edit them or publish.`,
    }));
    setTests(starter.tests);
  };
  return (
    <section className={style.gallery} aria-label="Starter journeys">
      <h2>
        Or choose a <Link to={{ page: "new-journey" }}>ready journey</Link>, or one of these examples
      </h2>
      <StarterButtons choose={start} />
    </section>
  );
}
