// Repairs shards that a wrong clock has left in the future.
import { useState } from "react";
import { Button, ConfirmDialog } from "../../components";
import { formatExactTime } from "../../format/times";
import { callWrite, Cluster, type ClusterStatus, refreshAll } from "../../api";

export function RepairTime({ status }: { status: ClusterStatus }) {
  const [asking, setAsking] = useState(false);
  return (
    <>
      {status.shards.some((shard) => shard.timeAheadUs > 0n) && (
        <Button needs="cluster.change" onClick={() => setAsking(true)}>
          Repair time…
        </Button>
      )}
      {asking && (
        <ConfirmDialog
          title="Repair the shards’ time?"
          verb="Repair time"
          danger
          close={() => setAsking(false)}
          act={() => callWrite(Cluster.method.repairTime, {}).finally(refreshAll)}
          done="Repair started"
        >
          <p>
            The cluster’s time is <strong>{formatExactTime(status.at)}</strong>. If that’s wrong, correct the clocks
            first.
          </p>
          <p>Delays that started in the future will start again now. Timers that have already fired aren’t undone.</p>
        </ConfirmDialog>
      )}
    </>
  );
}
