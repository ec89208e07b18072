// Leads from a journey that starts when people join an audience to those who were members before.
import { Journeys, useRead } from "../../../api";
import { audienceTitle, useAudiences } from "../../../api/audiences/audience-list";
import { itemPaths, parsePlainValue, textOf, valueAt } from "../../../document";
import { pluralise } from "../../../format/numbers";
import { Link, useRoute } from "../../../routing";

export function ExistingMembersLinks({ journey }: { journey: string }) {
  const { workspace } = useRoute();
  const live = useRead(Journeys.method.get, { workspace, journey }, { every: false }).data;
  const audiences = useAudiences(workspace).data?.audiences ?? [];
  const root = parsePlainValue(live?.text ?? "") ?? null;
  const joined = itemPaths(root, ["entry"]).map((entry) => textOf(valueAt(root, [...entry, "joins"])));

  return audiences
    .filter(({ name, members }) => joined.includes(name) && members > 0n)
    .map((audience) => (
      <Link key={audience.name} to={{ page: "audience", name: audience.name }}>
        Enrol the {pluralise(audience.members, "customer")} already in {audienceTitle(audience)}
      </Link>
    ));
}
