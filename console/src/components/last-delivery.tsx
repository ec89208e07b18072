// When an application last called a hook. Nodes keep this in memory, so a restart forgets it.
import { MutedText, Tag, Time } from "./text";

interface DeliveryActivity {
  lastDeliveryAt?: bigint;
  lastFailureAt?: bigint;
}

export function LastDelivery({ activity }: { activity: DeliveryActivity | undefined }) {
  const at = activity?.lastDeliveryAt;
  if (at === undefined) return <MutedText>None since the last restart</MutedText>;
  const failed = activity?.lastFailureAt === at;
  return (
    <Tag tone={failed ? "bad" : "good"} icon={failed ? "warning" : "check"}>
      {failed ? "Failed" : "Received"} <Time at={at} />
    </Tag>
  );
}
