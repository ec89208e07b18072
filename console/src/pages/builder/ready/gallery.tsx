// The gallery: the ready journeys, each with a picture of its first email, and then the examples.
import { type ReactNode, Suspense, lazy, useId } from "react";
import { type ReadyJourney, useReadyJourneys } from "../../../api/journeys/ready";
import { buttonClass, Icon, Page, ReadResult, Tag } from "../../../components";
import { EmailFrame } from "../../../components/email/frame";
import { Link } from "../../../routing";
import { type ExistingJourney, Unavailable, useExistingJourneys } from "./availability";
import { sortByFit } from "./order";
import style from "./ready.module.css";

const ExampleList = lazy(() => import("../starters/examples"));

const THUMBNAIL_VIEWPORT_PIXELS = 640;

const existingTags: Record<ExistingJourney["state"], ReactNode> = {
  on: (
    <Tag tone="good" icon="check">
      On
    </Tag>
  ),
  off: (
    <Tag tone="held" icon="pause">
      Not active
    </Tag>
  ),
  draft: <Tag tone="quiet">Draft</Tag>,
};

function Card({ journey, existing }: { journey: ReadyJourney; existing: ExistingJourney | undefined }) {
  const { name, title, description, unavailable } = journey;
  const [email] = journey.emails;
  return (
    <li className={style.card}>
      <div className={style.thumbnail} inert>
        {email ? (
          <EmailFrame title={`First email of ${title}`} html={email.html} width={THUMBNAIL_VIEWPORT_PIXELS} />
        ) : (
          <Icon name="email" size={32} />
        )}
      </div>
      <div className={style.summary}>
        <div className={style.heading}>
          <h3>
            <Link to={{ page: "new-journey", name }}>{title}</Link>
          </h3>
          {existing && existingTags[existing.state]}
        </div>
        <p>{description}</p>
      </div>
      {unavailable !== "" && <Unavailable journey={journey} />}
    </li>
  );
}

function Section({ title, note, children }: { title: string; note: string; children: ReactNode }) {
  const id = useId();
  return (
    <section className={style.section} aria-labelledby={id}>
      <div>
        <h2 id={id}>{title}</h2>
        <p>{note}</p>
      </div>
      {children}
    </section>
  );
}

export function Gallery({ workspace }: { workspace: string }) {
  const read = useReadyJourneys(workspace);
  const existingOf = useExistingJourneys(workspace);
  const journeys = sortByFit(read.data?.journeys ?? []);
  const available = journeys.filter(({ unavailable }) => unavailable === "");
  const others = journeys.filter(({ unavailable }) => unavailable !== "");
  const cards = (listed: readonly ReadyJourney[]) => (
    <ul className={style.cards}>
      {listed.map((journey) => (
        <Card key={journey.name} journey={journey} existing={existingOf?.(journey)} />
      ))}
    </ul>
  );

  return (
    <Page
      title="New journey"
      named="New journey"
      actions={
        <Link to={{ page: "builder" }} className={buttonClass()}>
          <Icon name="plus" /> Start from scratch
        </Link>
      }
    >
      <ReadResult read={read} lines={8}>
        {() => (
          <>
            {available.length > 0 && (
              <Section title="Ready to switch on" note="Written, tested and in your brand. You can edit every step.">
                {cards(available)}
              </Section>
            )}
            {others.length > 0 && (
              <Section
                title="Not available yet"
                note="Connect an application that reports their events, or use your own signals."
              >
                {cards(others)}
              </Section>
            )}
          </>
        )}
      </ReadResult>
      {(read.data ?? read.error) && (
        <Section title="Examples to adapt" note="These use sample signals, which you replace with your own.">
          <Suspense>
            <ExampleList workspace={workspace} />
          </Suspense>
        </Section>
      )}
    </Page>
  );
}
