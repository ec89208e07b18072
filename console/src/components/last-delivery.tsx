// When an application last called a hook. Nodes keep this in memory, so a restart forgets it.
import { Quiet, Tag, Time } from "./text";

interface Activity {
  lastDeliveryAt?: bigint;
  lastFailureAt?: bigint;
}

export function LastDelivery({ activity }: { activity: Activity | undefined }) {
  const at = activity?.lastDeliveryAt;
  if (at === undefined) return <Quiet>None since the last restart</Quiet>;
  const failed = activity?.lastFailureAt === at;
  return (
    <Tag tone={failed ? "bad" : "good"} icon={failed ? "warning" : "check"}>
      {failed ? "Failed" : "Received"} <Time at={at} />
    </Tag>
  );
}
