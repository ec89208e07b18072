// The list of questions, and the dialog that turns one into a card.
import { useState } from "react";
import { useCan } from "../../../routing";
import type { Card } from "../../../api/analytics/dashboards";
import { useSignalChoices } from "../../../api/analytics/use-signal-choices";
import { useBusinessEvents } from "../../../api/signals/meanings";
import { ConfirmDialog, ErrorBox, LoadingSkeleton, Panel } from "../../../components";
import { MeaningHint } from "../../../components/meaning-hint";
import { RequiredSelect } from "../../../components/required-select";
import style from "./analytics.module.css";
import { CardPreview, type DashboardSettings } from "./card-preview";
import { cardForQuestion, type Question, questions, withKnownCheckouts } from "./questions";

export const QuestionList = ({ choose }: { choose: (question: Question) => void }) => (
  <ul className={style.questions} aria-label="Questions">
    {questions.map((question) => (
      <li key={question.title}>
        <button type="button" onClick={() => choose(question)}>
          {question.title}
        </button>
      </li>
    ))}
  </ul>
);

interface NewCardProps {
  settings: DashboardSettings;
  save: (card: Card) => Promise<void>;
}

export function QuestionDialog({
  question: asked,
  settings,
  save,
  close,
}: NewCardProps & { question: Question; close: () => void }) {
  const checkouts = useBusinessEvents(settings.workspace).filter(({ meaning }) => meaning === "checkout.updated");
  const question = withKnownCheckouts(asked, checkouts.length > 0 ? checkouts.flatMap(({ on }) => on) : undefined);

  const { selects, choices, purchase, items, needsSource, inCurrency, isLoaded, error } = useSignalChoices(
    settings.workspace,
    question.roles,
  );
  const card = isLoaded ? cardForQuestion(question, choices, inCurrency, purchase, items) : undefined;
  return (
    <ConfirmDialog
      wide
      fullHeight
      title={question.title}
      verb="Add card"
      ready={card !== undefined}
      close={close}
      act={async () => card && save(card)}
      done="Card added"
    >
      {card?.type === "emails" ? (
        <p>Each order counts for the same email as on Home.</p>
      ) : (
        question.detail && <p>{question.detail}</p>
      )}
      <div className={style.fields}>
        {selects.map((select) => (
          <RequiredSelect key={select.label} {...select} />
        ))}
      </div>
      {isLoaded && !purchase && !needsSource && <MeaningHint />}
      {error && <ErrorBox error={error} />}
      <Panel flush title="Preview">
        {!isLoaded && !error && <LoadingSkeleton />}
        {isLoaded && !card && (
          <p className={style.nothing}>
            {needsSource
              ? "Choose an application to see the answer."
              : "Choose the signals and fields to see the answer. They are listed once you have sent or imported them."}
          </p>
        )}
        {card && <CardPreview card={card} settings={settings} />}
      </Panel>
    </ConfirmDialog>
  );
}

/** Offers the questions on a page that has no cards yet. */
export function QuestionsPanel(props: NewCardProps) {
  const [question, setQuestion] = useState<Question>();
  const mayReadSignals = useCan("signals.read");
  if (!useCan("reports.write") || !mayReadSignals) return null;
  return (
    <Panel title="Start from a question">
      <QuestionList choose={setQuestion} />
      {question && <QuestionDialog {...props} question={question} close={() => setQuestion(undefined)} />}
    </Panel>
  );
}
