// Where a journey's customers are, under the names that its canvas uses.
import type { ReportResponse } from "../api";
import { useReportedStageTitles } from "../api/journeys/titles";
import { StageBar } from "../components/journey-cells";
import { useRoute } from "../routing";

export function CurrentStages({ journey, stages }: { journey: string; stages: ReportResponse["stages"] }) {
  const occupied = stages.filter(({ here }) => here > 0n);
  const titleOf = useReportedStageTitles(useRoute().workspace, journey, occupied);
  return <StageBar journey={journey} stages={stages} titleOf={titleOf} />;
}
