// The navigation that the two lists of Activity share.
import { navigate, Link, type Route, usePermissions } from "../routing";
import { buttonClass } from "./button";
import { ChoiceGroup } from "./field";

const routesByTab = {
  executions: { page: "executions", filter: {}, order: "started", newest: true },
  records: { page: "records" },
} satisfies Record<string, Route>;

export function RecordTabs({ current }: { current: keyof typeof routesByTab }) {
  const can = usePermissions();
  if (!can("executions.read") || !can("paths.read")) return null;
  return (
    <div>
      <ChoiceGroup
        label="Kind of record"
        value={current}
        options={[
          ["executions", "In journeys"],
          ["records", "In paths"],
        ]}
        choose={(page) => navigate(routesByTab[page])}
      />
    </div>
  );
}

export const ExportLink = ({ journey }: { journey?: string }) => (
  <Link to={{ page: "export", journey }} className={buttonClass()}>
    Export history
  </Link>
);
