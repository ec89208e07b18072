import { Link } from "../../routing";
import { buttonClass, Dialog } from "../../components";
import { journeyTitle } from "../../format/states";
import { Journeys, useRead } from "../../api";
import style from "./templates.module.css";

export function UseInJourneyDialog({ workspace, name, close }: { workspace: string; name: string; close: () => void }) {
  const journeys = useRead(Journeys.method.list, { workspace }).data?.journeys ?? [];
  return (
    <Dialog title="Use in a journey" close={close}>
      <div className={style.dialog}>
        <p>Choose the journey that should send this email. You pick the stage next.</p>
        <div className={style.buttons}>
          {journeys.map((journey) => (
            <Link
              key={journey.name}
              to={{ page: "builder", name: journey.name, template: name }}
              className={buttonClass()}
            >
              {journeyTitle(journey)}
            </Link>
          ))}
          <Link to={{ page: "builder", template: name }} className={buttonClass({ look: "primary" })}>
            New journey
          </Link>
        </div>
      </div>
    </Dialog>
  );
}
