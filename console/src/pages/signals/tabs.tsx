import { go } from "../../routing";
import { Choice } from "../../components";

const tabs = [
  ["catalogue", "Catalogue"],
  ["feed", "Live feed"],
  ["signals", "Unmatched"],
] as const;

export const SignalTabs = ({ current }: { current: (typeof tabs)[number][0] }) => (
  <div>
    <Choice label="View" value={current} options={tabs} choose={(page) => go({ page })} />
  </div>
);
