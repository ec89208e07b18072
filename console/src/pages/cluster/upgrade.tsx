// A rolling upgrade that has not been finished.
import { useState } from "react";
import { Button, CopyableCommand, ConfirmDialog, Panel, useActorFields } from "../../components";
import { formatList } from "../../format/numbers";
import { callWrite, Cluster, type ClusterStatus, refreshAll, pendingUpgrade } from "../../api";
import style from "./cluster.module.css";

function FinishUpgradeDialog({ level, close }: { level: number; close: () => void }) {
  const who = useActorFields({ why: false });
  return (
    <ConfirmDialog
      title="Finish the upgrade?"
      verb={`Raise to feature level ${level}`}
      danger
      needs={who.needs}
      close={close}
      act={() => callWrite(Cluster.method.finishUpgrade, { actor: who.actor() }).finally(refreshAll)}
      done="Upgrade finished"
    >
      <p>
        This turns on the new features. It can’t be undone: earlier releases will refuse the data folders, so you can no
        longer roll back.
      </p>
      <p>
        It can also change defaults, such as who gets a broadcast. This command names the journeys, broadcasts and
        integrations that will behave differently. Run it first:
      </p>
      <CopyableCommand>sojourn cluster upgrade --check</CopyableCommand>
      {who.fields}
    </ConfirmDialog>
  );
}

export function UpgradePanel({ status }: { status: ClusterStatus }) {
  const [finishing, setFinishing] = useState(false);
  const upgrade = pendingUpgrade(status);
  if (!upgrade) return null;
  const { level, behind } = upgrade;
  return (
    <Panel
      title="Upgrade not finished"
      beside={
        status.upgradePending && (
          <Button needs="cluster.change" small onClick={() => setFinishing(true)}>
            Finish upgrade…
          </Button>
        )
      }
    >
      <div className={style.change}>
        <p>
          The cluster runs at feature level {status.featureLevel}. Features of level {level} stay off, and nodes can be
          rolled back, until you finish the upgrade.
          {behind.length > 0 && ` First upgrade ${formatList(behind)}.`}
        </p>
        <CopyableCommand>sojourn cluster upgrade --finish</CopyableCommand>
      </div>
      {finishing && <FinishUpgradeDialog level={level} close={() => setFinishing(false)} />}
    </Panel>
  );
}
