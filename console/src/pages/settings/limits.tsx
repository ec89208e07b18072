// What a workspace may use and do: its quotas and its restrictions.
import Quotas from "./quotas";
import Restrictions from "./restrictions";
import type { SectionProps } from "./sections";

export default function LimitsSection(props: SectionProps) {
  return (
    <>
      <Quotas {...props} />
      <Restrictions {...props} />
    </>
  );
}
