import { useId, useRef, useState } from "react";
import { Link } from "../address";
import { toApiError } from "../api";
import { logOut, useSession } from "../api/session";
import { Button, Icon, Quiet, ErrorBox } from "../components";
import type { ApiError } from "../words/api-error";
import { myName } from "../words/me";
import style from "./account-menu.module.css";

export function AccountMenu() {
  const { person } = useSession();
  const id = useId();
  const menu = useRef<HTMLDivElement>(null);
  const [error, setError] = useState<ApiError>();
  if (!person) return <Link to={{ page: "settings", part: "me" }}>{myName() || "Your name"}</Link>;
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
          <Quiet>{person.email}</Quiet>
        </p>
        <Link to={{ page: "settings", part: "me" }} onClick={close}>
          Profile
        </Link>
        <Link to={{ page: "settings", part: "security" }} onClick={close}>
          Password and sessions
        </Link>
        <button type="button" onClick={() => void logOut().catch((thrown: unknown) => setError(toApiError(thrown)))}>
          Log out
        </button>
        {error && <ErrorBox error={{ ...error, title: "You are still logged in" }} />}
      </div>
    </>
  );
}
