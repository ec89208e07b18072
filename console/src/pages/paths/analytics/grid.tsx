// Lays out cards, which are computed together.
import { type ReactNode, useState } from "react";
import { type CardsRequest, type FilterSelection, useCards } from "../../../api/analytics/dashboards";
import { useLastResult } from "../../../api/analytics/last-result";
import { Button, Panel, ReadResult, ErrorBox, SaveTable } from "../../../components";
import { toDate } from "../../../format/times";
import style from "./analytics.module.css";
import { CardView, hasChart, OmissionNotes, ZoneNote } from "./card-view";
import type { ComputedCard } from "./cells";
import { exportDashboard, toFileName } from "./export";
import { FilterBar } from "./filters";
import { useValueTitles, withTitledHeadings } from "./titles";

function CardPanel({ title, tools, ...of }: ComputedCard & { title: ReactNode; tools: ReactNode }) {
  const [asTable, setAsTable] = useState(false);
  const { card, result } = of;
  // Half of the page would hide the last columns, which have the revenue.
  const isWide = card.wide || (card.type === "emails" && card.variable !== undefined);
  const toggle = hasChart(card) && result.error === "" && (
    <Button small look="quiet" onClick={() => setAsTable(!asTable)}>
      {asTable ? "Chart" : "Table"}
    </Button>
  );
  return (
    <div data-size={isWide ? "wide" : card.type === "number" ? "small" : undefined}>
      <Panel flush title={title} beside={tools ?? toggle}>
        <CardView {...of} asTable={asTable} />
      </Panel>
    </div>
  );
}

/** The computed cards or, while they are slow to come, the dashboard's last result. */
function useCardsOrLastResult(run: CardsRequest): ReturnType<typeof useCards> {
  const read = useCards(run, { keep: 2 });
  const last = useLastResult(run, read.at === 0 && !read.error);
  if (!last) return read;
  return {
    ...read,
    data: { cards: run.cards, result: last },
    at: toDate(last.computedAt).getTime(),
    progress: read.progress ?? { step: "Refreshing" },
  };
}

interface CardGridProps extends CardsRequest {
  select?: (selections: FilterSelection[]) => void;
  /** A card's heading, if it is more than its title. */
  title?: (at: number) => ReactNode;
  /** Names the time zone, on a page that has no control for it. */
  namesZone?: boolean;
  /** The title of the file with all cards. Without it, they can only be exported one by one. */
  exportTitle?: string;
  /** The buttons that edit a card. */
  tools?: (at: number) => ReactNode;
}

export function CardGrid({ title, tools, namesZone, exportTitle, select, ...run }: CardGridProps) {
  const read = useCardsOrLastResult(run);
  const titles = useValueTitles();
  const { filters = [], selections = [] } = run;
  return (
    <>
      {select && filters.length > 0 && (
        <FilterBar
          filters={filters}
          selections={selections}
          offered={read.data?.result.filters ?? []}
          select={select}
        />
      )}
      <ReadResult read={read} lines={8}>
        {({ cards, result }) => {
          // While the cards are recomputed after an edit, the previous ones stay on the screen but cannot be edited.
          const isCurrent = JSON.stringify(cards) === JSON.stringify(run.cards);
          const titledCards = () =>
            result.cards.map((computed, at) =>
              cards[at] ? withTitledHeadings(cards[at], computed, titles) : computed,
            );
          return (
            <>
              {read.error && <ErrorBox error={read.error} again={read.again} />}
              <OmissionNotes result={result} />
              <div className={style.grid}>
                {[...cards.entries()].map(([at, card]) => {
                  const computed = result.cards[at];
                  return (
                    computed && (
                      <CardPanel
                        key={at}
                        card={card}
                        result={computed}
                        filters={result.filters}
                        title={(isCurrent && title?.(at)) || card.title}
                        tools={
                          tools && (
                            <div className={style.tools} inert={!isCurrent}>
                              {tools(at)}
                            </div>
                          )
                        }
                      />
                    )
                  );
                })}
              </div>
              {exportTitle !== undefined && (
                <div className={style.details} role="group" aria-label="Export the dashboard">
                  Whole dashboard:
                  <SaveTable
                    file={toFileName(exportTitle)}
                    cells={() => exportDashboard({ ...result, title: exportTitle, cards: titledCards() })}
                  />
                </div>
              )}
              {namesZone && <ZoneNote result={result} />}
            </>
          );
        }}
      </ReadResult>
    </>
  );
}
