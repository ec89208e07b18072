// Marks a sandbox, warns about the current workspace's quotas, and replaces its pages if it is deleted or not accessible.
import { lazy, type ReactNode } from "react";
import { Link, useRoute } from "../routing";
import { useSession } from "../api/access/session";
import { QUOTAS, useWorkspace, WorkspaceState } from "../api/workspaces/workspaces";
import { Notice } from "../components";
import { formatPercent } from "../format/numbers";
import style from "./frame.module.css";
import { useFirstTimeZone } from "./use-first-time-zone";

const WorkspaceUnavailable = lazy(() => import("./workspace-unavailable"));

export function WorkspaceStatus({ children }: { children: ReactNode }) {
  const route = useRoute();
  const { guarded } = useSession();
  const { data, error } = useWorkspace(route.workspace, 30_000);
  useFirstTimeZone(route.workspace, data?.isNew ?? false);
  const isPersonal = route.page === "settings" && ["me", "security"].includes(route.part);
  if (route.page === "cluster" || isPersonal) return children;
  if (guarded && error?.cause === "no_workspace") return <WorkspaceUnavailable name={route.workspace} />;
  if (data?.workspace && data.workspace.state !== WorkspaceState.ACTIVE) {
    return <WorkspaceUnavailable name={route.workspace} deleted={data.workspace} />;
  }
  const warnings = data?.usage.filter(({ warning }) => warning) ?? [];
  const isQuotaPage = route.page === "settings" && route.part === "limits";
  // A reached quota of journeys or people is a lasting state that delays nothing, so only Home mentions it.
  const shown = warnings.filter(({ quota }) => route.page === "home" || quota.includes("_per_"));
  return (
    <>
      {data?.workspace?.sandbox && (
        <div className={style.quotas}>
          <Notice tone="warn">
            <b>This workspace is a sandbox.</b> Emails, webhooks and worker calls are captured instead of sent.{" "}
            {route.page !== "inbox" && <Link to={{ page: "inbox" }}>View captured actions</Link>}
          </Notice>
        </div>
      )}
      {shown.length > 0 && !isQuotaPage && (
        <div className={style.quotas}>
          <Notice tone={shown.some(({ reached }) => reached) ? "bad" : "warn"}>
            {shown.map(({ quota, used = 0n, limit, reached }) => {
              const known = QUOTAS.find((one) => one.quota === quota);
              const state = reached
                ? `quota reached. ${known?.effect ?? ""}`
                : `${formatPercent(used, limit)} of quota used.`;
              return `${known?.title ?? quota}: ${state} `;
            })}
            <Link to={{ page: "settings", part: "limits" }}>View usage</Link>
          </Notice>
        </div>
      )}
      {children}
    </>
  );
}
