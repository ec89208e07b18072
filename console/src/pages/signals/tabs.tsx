import { navigate } from "../../routing";
import { ChoiceGroup } from "../../components";

const tabs = [
  ["catalogue", "Catalogue"],
  ["feed", "Live feed"],
  ["signals", "Unmatched"],
] as const;

export const SignalTabs = ({ current }: { current: (typeof tabs)[number][0] }) => (
  <div>
    <ChoiceGroup label="View" value={current} options={tabs} choose={(page) => navigate({ page })} />
  </div>
);
