// A card that has not been saved yet, as its dashboard would show it.
import { type Card, type CardsRequest, useCards } from "../../../api/analytics/dashboards";
import { ReadResult } from "../../../components";
import { CardView } from "./card-view";

/** The settings that a dashboard applies to its cards. */
export type DashboardSettings = Pick<CardsRequest, "workspace" | "period" | "timeZone" | "compare" | "exclude">;

export function CardPreview({ card, settings }: { card: Card; settings: DashboardSettings }) {
  const read = useCards(
    { ...settings, cards: [{ ...card, title: "Preview", wide: undefined }] },
    { every: false, keep: 2 },
  );
  return (
    <ReadResult read={read}>
      {({ cards, result }) =>
        cards[0] &&
        result.cards[0] && (
          // Following a link would discard the draft.
          <div inert>
            <CardView card={cards[0]} result={result.cards[0]} />
          </div>
        )
      }
    </ReadResult>
  );
}
