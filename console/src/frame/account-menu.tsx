import { useId, useRef } from "react";
import { Link } from "../routing";
import { toApiError } from "../api";
import { logOut, useSession } from "../api/access/session";
import { Button, ErrorBox, Icon, MutedText, useWrite } from "../components";
import { currentUserName } from "../format/me";
import style from "./account-menu.module.css";

export function AccountMenu() {
  const { person } = useSession();
  const id = useId();
  const menu = useRef<HTMLDivElement>(null);
  const { submit, error } = useWrite(() => logOut(), toApiError);
  if (!person)
    return (
      <Link to={{ page: "settings", part: "me" }} className="plain-link">
        {currentUserName() || "Your name"}
      </Link>
    );
  const name = person.settings?.name || person.email;
  const close = () => menu.current?.hidePopover();
  return (
    <>
      <Button small look="quiet" popoverTarget={id} aria-label={`Account: ${name}`}>
        <b className={style.name}>{name}</b>
        <Icon name="down" size={14} />
      </Button>
      <div ref={menu} id={id} popover="auto" className={style.menu}>
        <p>
          <MutedText>{person.email}</MutedText>
        </p>
        <Link to={{ page: "settings", part: "me" }} onClick={close}>
          Profile
        </Link>
        <Link to={{ page: "settings", part: "security" }} onClick={close}>
          Password and sessions
        </Link>
        <button type="button" onClick={submit}>
          Log out
        </button>
        {error && <ErrorBox error={{ ...error, title: "You are still logged in" }} />}
      </div>
    </>
  );
}
