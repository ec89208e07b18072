// The choice to read Segment's groups as accounts, for a server's write key.
import { Checkbox } from "./field";

export const GroupAccountsField = ({ checked, set }: { checked: boolean; set: (checked: boolean) => void }) => (
  <Checkbox
    label="Users belong to team accounts"
    hint="Each Segment group becomes an account with members. Events with a group ID also reach that account."
    checked={checked}
    onChange={({ target }) => set(target.checked)}
  />
);
