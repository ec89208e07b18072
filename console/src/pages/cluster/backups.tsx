// What a restore would bring back if the cluster lost its disks now.
import { Icon, Panel } from "../../components";
import type { ClusterStatus } from "../../api";
import { describeProtection } from "./protection";
import style from "./cluster.module.css";

export function BackupsPanel({ status }: { status: ClusterStatus }) {
  // `dev` and `demo` have no backup, and do not report that as a problem.
  if (!status.lastBackup && !status.problems.some(({ kind }) => kind === "no_backup")) return null;

  const { headline, details, isCurrent } = describeProtection(status);
  return (
    <Panel title="Backups">
      <div className={style.protection} data-current={isCurrent}>
        <Icon name={isCurrent ? "check" : "warning"} />
        <div>
          <b>{headline}</b>
          {details.map((detail) => (
            <p key={detail}>{detail}</p>
          ))}
        </div>
      </div>
    </Panel>
  );
}
