// The ready-made dashboard on email performance.
import type { Card, DashboardDefinition } from "../../../api/analytics/dashboards";

/** Counts the emails that were sent in the period, or those of them that have this field set. */
const sentEmailsTerm = (title: string, field?: string): Card => ({
  title,
  type: "number",
  messages: true,
  metric: "events",
  activities: ["email.sent"],
  period_of: "events",
  ...(field && { where: { [`event.${field}`]: 1 } }),
});

export const emailDashboard: DashboardDefinition = {
  period: "90d",
  filters: [{ title: "Journey", by: "event.journey" }],
  cards: [
    sentEmailsTerm("Sent"),
    sentEmailsTerm("Opened", "opened"),
    sentEmailsTerm("Clicked", "clicked"),
    sentEmailsTerm("Unsubscribed", "unsubscribed"),
    { title: "Rates by week", type: "emails", by: "week", wide: true },
    { title: "By journey", type: "emails", by: "journey", wide: true },
    { title: "By message", type: "emails", wide: true },
  ],
};
