// The journey's owner, and the actions that run on every move.
import { Button } from "../../../components";
import { appendAndOpenItem } from "../edits";
import { newAction } from "../gestures";
import { ActionsSection } from "./actions";
import { useForm, useValue } from "./context";
import { ExpressionField } from "./fields";
import style from "./forms.module.css";

const ownerNotificationAction = newAction("email", {
  to: "owner",
  subject: "{{ customer.name | default: customer.id }} is now in {{ execution.stage_title }}",
  text: "Previous stage: {{ execution.previous_stage_title }}\n\n{{ execution.url }}",
});

export function OwnerFields() {
  const { act } = useForm();
  const [owner] = useValue(["owner"]);
  const [actions] = useValue(["on_move"]);
  return (
    <>
      <div className={style.fields}>
        <ExpressionField
          path={["owner"]}
          label="Owner"
          hint="The colleague who looks after the customer. Emails and tasks can go to them."
        />
        {owner !== undefined && actions === undefined && (
          <div className={style.buttons}>
            <Button small onClick={() => act(appendAndOpenItem(["on_move"], ownerNotificationAction))}>
              Email the owner on every move
            </Button>
          </div>
        )}
      </div>
      <ActionsSection path={["on_move"]} title="Actions on every move" />
    </>
  );
}
