// Says which period a journey's message counts cover, if its stages also count imported history.
import { Quiet } from "../../components";
import { many } from "../../words/numbers";
import { moment } from "../../words/times";
import { Journeys, useRead } from "../../api";
import { importedIn } from "../../api/daily";

export function MessagePeriod({ workspace, journey }: { workspace: string; journey: string }) {
  const all = useRead(Journeys.method.getDailyCounts, { workspace, journey, days: 1 }, { every: 60_000 }).data;
  const imported = all && importedIn(all);
  if (!imported?.skipped) return null;
  return (
    <Quiet>
      {imported.since !== undefined && `Message counts start on ${moment(imported.since)}. `}
      Stage counts also include imported history, which skipped {many(imported.skipped, "message")}.
    </Quiet>
  );
}
