// A rolling upgrade that has not been finished.
import { useState } from "react";
import { Button, Command, Decision, Panel, useWho } from "../../components";
import { list } from "../../format/numbers";
import { change, Cluster, type ClusterStatus, refreshAll, upgradeOf } from "../../api";
import style from "./cluster.module.css";

function Finish({ level, close }: { level: number; close: () => void }) {
  const who = useWho({ why: false });
  return (
    <Decision
      title="Finish the upgrade?"
      verb={`Raise to feature level ${level}`}
      danger
      needs={who.needs}
      close={close}
      act={() => change(Cluster.method.finishUpgrade, { actor: who.actor() }).finally(refreshAll)}
      done="Upgrade finished"
    >
      <p>
        This turns on the new features. It can’t be undone: earlier releases will refuse the data folders, so you can no
        longer roll back.
      </p>
      {who.fields}
    </Decision>
  );
}

export function Upgrade({ status }: { status: ClusterStatus }) {
  const [finishing, setFinishing] = useState(false);
  const upgrade = upgradeOf(status);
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
          {behind.length > 0 && ` First upgrade ${list(behind)}.`}
        </p>
        <Command>sojourn cluster upgrade --finish</Command>
      </div>
      {finishing && <Finish level={level} close={() => setFinishing(false)} />}
    </Panel>
  );
}
