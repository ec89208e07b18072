// The dialogs that create a dashboard, change its settings and delete it.
import { useState } from "react";
import { navigate } from "../../../routing";
import { isUnfinished } from "../../../routing/conditions";
import { callWrite } from "../../../api/core/client";
import {
  type ComparisonPeriod,
  type Dashboard,
  Dashboards,
  type DashboardDefinition,
  parseDashboardDefinition,
  refreshDashboards,
  useDashboards,
} from "../../../api/analytics/dashboards";
import { Button, ConfirmDialog, ErrorBox, SelectField, TextField, useWrite } from "../../../components";
import { bindInput } from "../../../components/submit";
import { firstUnusedId, slugify } from "../../../document/ids";
import { currentUserName } from "../../../format/me";
import style from "./analytics.module.css";
import { isHistoryProperty } from "./cards";
import { saveEdit } from "./edits";
import { emailDashboard } from "./email-dashboard";
import { toOptions } from "./fields";
import { FilterFields, titleProblem } from "./filters";
import { CompareField, PeriodFields, ZoneField } from "./period";
import { undeclaredProperties, useProperties } from "./properties";
import { AddPropertyCondition, WhereRows } from "./where-fields";

interface DialogProps {
  workspace: string;
  /** All dashboards, in order. */
  all: readonly Dashboard[];
  close: () => void;
}

/** Creates a dashboard after the others, and opens it. */
export async function createDashboard(
  workspace: string,
  all: readonly Dashboard[],
  title: string,
  content?: DashboardDefinition,
) {
  const taken = all.map(({ name }) => name);
  const name = firstUnusedId(slugify(title, "dashboard"), taken);
  const position = Math.max(0, ...all.map((one) => parseDashboardDefinition(one).position ?? 0)) + 1;
  const text = `dashboard: ${JSON.stringify(name)}\n`;
  await saveEdit(workspace, { text, revision: 0n }, { set: { title, position, period: "90d", ...content } });
  navigate({ page: "analytics", name });
}

/**
 * The buttons that create a dashboard. The ready-made email dashboard is offered until some dashboard has an emails
 * card.
 */
export function NewDashboardButtons({ workspace }: { workspace: string }) {
  const all = useDashboards(workspace).data?.dashboards;
  const [isOpen, setOpen] = useState(false);
  const { submit, busy, error } = useWrite(() =>
    createDashboard(workspace, all ?? [], "Email performance", emailDashboard),
  );
  const lacksEmails = all?.every((one) => parseDashboardDefinition(one).cards.every(({ type }) => type !== "emails"));
  return (
    <>
      {error && <ErrorBox error={error} />}
      {lacksEmails && (
        <Button needs="reports.write" disabled={busy} onClick={submit}>
          Add email dashboard
        </Button>
      )}
      <Button needs="reports.write" look={all?.length === 0 ? "primary" : "plain"} onClick={() => setOpen(true)}>
        New dashboard
      </Button>
      {isOpen && all && <NameDialog workspace={workspace} all={all} close={() => setOpen(false)} />}
    </>
  );
}

function NameDialog({ workspace, all, close }: DialogProps) {
  const [title, setTitle] = useState("");
  return (
    <ConfirmDialog
      title="New dashboard"
      verb="Create dashboard"
      needs={title.trim() === "" ? ["a name"] : []}
      close={close}
      act={() => createDashboard(workspace, all, title.trim())}
      done="Dashboard created"
    >
      <TextField
        data-first
        label="Name"
        hint="Everyone who can view this workspace’s reports will see it."
        maxLength={100}
        {...bindInput(title, setTitle)}
      />
    </ConfirmDialog>
  );
}

export function DashboardSettingsDialog({
  workspace,
  all,
  dashboard: latest,
  close,
  remove,
}: DialogProps & { dashboard: Dashboard; remove: () => void }) {
  // The fields start from this revision, so saving must not replace a later one.
  const [dashboard] = useState(latest);
  const definition = parseDashboardDefinition(dashboard);
  const [index] = useState(() => all.findIndex(({ name }) => name === dashboard.name));
  const others = all.filter(({ name }) => name !== dashboard.name);
  const [title, setTitle] = useState(dashboard.title);
  const [period, setPeriod] = useState<string | undefined>(definition.period ?? "all");
  const [zone, setZone] = useState(definition.time_zone);
  const [compare, setCompare] = useState<ComparisonPeriod | undefined>(
    definition.compare === "none" ? undefined : definition.compare,
  );
  const [place, setPlace] = useState(String(index));
  const [filters, setFilters] = useState(definition.filters ?? []);
  const properties = undeclaredProperties(useProperties(workspace, definition.cards));
  const [exclude, setExclude] = useState(definition.exclude ?? []);
  const excludable = properties.filter(({ value }) => !value.startsWith("vars.") && !isHistoryProperty(value));
  const known = { workspace, properties: excludable };
  const isIncomplete = exclude.some((one) => Object.values(one).some(isUnfinished));
  const submitChange = async () => {
    const trimmed = filters.map((filter) => ({ ...filter, title: filter.title.trim() }));
    // Unchanged filters keep their comments.
    const isSame = JSON.stringify(trimmed) === JSON.stringify(definition.filters ?? []);
    const changed = isSame ? {} : { filters: trimmed.length > 0 ? trimmed : undefined };
    const excluded =
      JSON.stringify(exclude) === JSON.stringify(definition.exclude ?? [])
        ? {}
        : { exclude: exclude.length > 0 ? exclude : undefined };
    const isMoved = Number(place) !== index;
    const position = isMoved ? Number(place) + 1 : definition.position || undefined;
    await saveEdit(workspace, dashboard, {
      set: { title: title.trim(), period, time_zone: zone, compare, position, ...changed, ...excluded },
    });
    if (isMoved) {
      const renumbered = others.map((other, at) => [other, at + (at < Number(place) ? 1 : 2)] as const);
      const moved = renumbered.filter(([other, to]) => parseDashboardDefinition(other).position !== to);
      await Promise.all(moved.map(([other, to]) => saveEdit(workspace, other, { set: { position: to } })));
    }
    navigate({ page: "analytics", name: dashboard.name }, true);
  };
  return (
    <ConfirmDialog
      title="Dashboard settings"
      verb="Save settings"
      ready={!filters.some(titleProblem)}
      needs={[...(title.trim() === "" ? ["a name"] : []), ...(isIncomplete ? ["a value for each condition"] : [])]}
      close={close}
      act={submitChange}
      done="Settings saved"
    >
      <TextField data-first label="Name" maxLength={100} {...bindInput(title, setTitle)} />
      <div className={style.fields}>
        <PeriodFields label="Default period" value={period} set={setPeriod} />
        <ZoneField label="Default time zone" unset="Same as the workspace" value={zone} set={setZone} />
        <CompareField value={compare} set={setCompare} />
        {others.length > 0 && (
          <SelectField label="Position" {...bindInput(place, setPlace)}>
            <option value="0">First</option>
            {toOptions(others.map((other, at) => [String(at + 1), `After ${other.title}`]))}
          </SelectField>
        )}
      </div>
      <FilterFields properties={properties} filters={filters} set={setFilters} />
      <AddPropertyCondition
        label="Leave out events"
        hint="Every card ignores the events that match any of these, such as test orders."
        known={known}
        value={undefined}
        set={(one) => one && setExclude([...exclude, one])}
      />
      {[...exclude.entries()].map(([at, one]) => (
        <WhereRows
          key={at}
          card={{ title: "", type: "number" }}
          known={known}
          value={one}
          set={(next) => setExclude(next ? exclude.with(at, next) : exclude.toSpliced(at, 1))}
        />
      ))}
      <div>
        <Button small onClick={remove}>
          Delete dashboard…
        </Button>
      </div>
    </ConfirmDialog>
  );
}

export function DeleteDashboardDialog({
  workspace,
  dashboard,
  close,
}: Omit<DialogProps, "all"> & { dashboard: Dashboard }) {
  const submitChange = async () => {
    await callWrite(Dashboards.method.delete, { workspace, name: dashboard.name, actor: currentUserName() });
    await refreshDashboards();
    navigate({ page: "analytics" }, true);
  };
  return (
    <ConfirmDialog
      danger
      title={`Delete ${dashboard.title}?`}
      verb="Delete dashboard"
      close={close}
      act={submitChange}
      done="Dashboard deleted"
    >
      <p>Its cards and its email schedule are deleted for everyone. No customer data is affected.</p>
    </ConfirmDialog>
  );
}
