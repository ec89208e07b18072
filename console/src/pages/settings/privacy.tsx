// Erasures and the rules for keeping data, each for the people who may use it.
import { usePermissions } from "../../routing";
import DataProtection from "./data-protection";
import Erasures from "./erasures";
import type { SectionProps } from "./sections";

export default function PrivacySection(props: SectionProps) {
  const can = usePermissions();
  return (
    <>
      {can("customers.erase") && <Erasures {...props} />}
      {can("workspace.write") && <DataProtection {...props} />}
    </>
  );
}
