// The figures of a live journey. Each opens the people or the orders that it counts.
import { Suspense, lazy, useState } from "react";
import { useCan } from "../api/access/can";
import { OrdersDialog } from "../revenue/amounts";
import { Link } from "../routing";
import type { Figure, JourneyResults } from "./results";
import style from "./steps.module.css";

const RecipientsDialog = lazy(() => import("./recipients"));
const ConversionsDialog = lazy(() => import("./conversions"));

interface FigureLinkProps {
  results: JourneyResults;
  figure: Figure;
  /** What the figure is about, for screen readers and for the title of its list. */
  subject?: string;
}

export function FigureLink({ results, figure, subject }: FigureLinkProps) {
  const { value, words, to, messages, conversions, orders } = figure;
  const [isOpen, setOpen] = useState(false);
  const seesPeople = useCan("executions.read");
  const text = `${value} ${words}`.trim();
  const label = subject === undefined ? text : `${text}: ${subject}`;
  const content = (
    <>
      <b>{value}</b> {words}
    </>
  );
  if (seesPeople && to) {
    return (
      <Link to={to} className="plain-link" aria-label={label}>
        {content}
      </Link>
    );
  }
  if (!seesPeople || !(messages || conversions || orders)) return content;

  const dialog = { results, title: label, close: () => setOpen(false) };
  return (
    <>
      <button type="button" className="plain-link" aria-label={label} onClick={() => setOpen(true)}>
        {content}
      </button>
      <Suspense>
        {isOpen && messages && <RecipientsDialog {...dialog} {...messages} />}
        {isOpen && conversions && <ConversionsDialog {...dialog} selection={conversions} />}
        {isOpen && orders && <OrdersDialog title={label} close={dialog.close} selection={orders} />}
      </Suspense>
    </>
  );
}

interface FiguresProps {
  results: JourneyResults | undefined;
  figuresOf: (results: JourneyResults) => Figure[];
  subject: string;
}

export function Figures({ results, figuresOf, subject }: FiguresProps) {
  const figures = results ? figuresOf(results) : [];
  if (!results || figures.length === 0) return null;
  return (
    <div className={style.figures}>
      {figures.map((figure) => (
        <span key={figure.words} data-figure={figure.words} data-warning={figure.isWarning}>
          <FigureLink results={results} figure={figure} subject={subject} />
        </span>
      ))}
    </div>
  );
}
