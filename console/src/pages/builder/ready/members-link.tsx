// Leads from a journey that starts when people join an audience to those who were members before.
import { Journeys, useRead } from "../../../api";
import { parsePlainValue } from "../../../document";
import CurrentMembersNotices from "../../../enrolment/current-members";
import { useRoute } from "../../../routing";

export function ExistingMembersLinks({ journey }: { journey: string }) {
  const { workspace } = useRoute();
  const live = useRead(Journeys.method.get, { workspace, journey }, { every: false }).data;
  return <CurrentMembersNotices journey={journey} definition={parsePlainValue(live?.text ?? "") ?? null} />;
}
