// Offers a journey that starts on joining an audience to the members who have not entered it.
import { Suspense, lazy, useState } from "react";
import { call } from "../api";
import { audienceTitle, useAudiences } from "../api/audiences/audience-list";
import { type Audience, AudienceState, Audiences, COUNT_TIMEOUT_MS } from "../api/audiences/audiences";
import { useSampledReachReview } from "../api/audiences/review";
import { Button, Notice } from "../components";
import type { Value } from "../document/nodes";
import { pluralise } from "../format/numbers";
import { useCan, useRoute } from "../routing";
import { useJoinedAudiences } from "./joined-audiences";

const StartJourneyDialog = lazy(async () => ({ default: (await import("./start-journey")).StartJourneyDialog }));

interface EnrolMembersButtonProps {
  journey: string;
  audience: string;
  startsOpen?: boolean;
}

export function EnrolMembersButton({ journey, audience: name, startsOpen = false }: EnrolMembersButtonProps) {
  const { workspace } = useRoute();
  const [isOpen, setOpen] = useState(startsOpen);
  const audience = useAudiences(workspace).data?.audiences.find((one) => one.name === name);
  return (
    <>
      <Button small needs="executions.act" onClick={() => setOpen(true)}>
        Include current members…
      </Button>
      {isOpen && audience && (
        <Suspense>
          <StartJourneyDialog
            workspace={workspace}
            audience={audience}
            journey={journey}
            close={() => setOpen(false)}
          />
        </Suspense>
      )}
    </>
  );
}

function MembersOutside({ journey, audience }: { journey: string; audience: Audience }) {
  const { workspace } = useRoute();
  const { name, members, state } = audience;
  const review = useSampledReachReview(
    ["members outside", workspace, journey, name, String(members)],
    (estimate, signal) =>
      call(Audiences.method.enrolAudience, { workspace, audience: name, journey, estimate }, signal, COUNT_TIMEOUT_MS),
    useCan("executions.act") && state === AudienceState.READY,
  ).data;
  const count = (review?.reach ?? review?.estimate)?.reached ?? 0n;
  if (count === 0n) return null;

  return (
    <Notice tone="warn">
      {review?.reach ? "" : "About "}
      {pluralise(count, "member")} of {audienceTitle(audience)} {count === 1n ? "has" : "have"} not entered. The journey
      starts only for those who join after it was published. <EnrolMembersButton journey={journey} audience={name} />
    </Notice>
  );
}

export default function CurrentMembersNotices({ journey, definition }: { journey: string; definition: Value }) {
  return useJoinedAudiences(definition).map((one) => (
    <MembersOutside key={one.name} journey={journey} audience={one} />
  ));
}
