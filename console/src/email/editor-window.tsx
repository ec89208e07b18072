// A page that gives the email editor the whole window, below one bar.
import { type ReactNode, useEffect } from "react";
import style from "./editor-window.module.css";

interface EditorWindowProps {
  title: string;
  /** The browser tab's title. */
  named: string;
  /** The link or button that leaves the editor. */
  back: ReactNode;
  /** Shown under the title. */
  status?: ReactNode;
  actions: ReactNode;
  children: ReactNode;
}

export function EditorWindow({ title, named, back, status, actions, children }: EditorWindowProps) {
  useEffect(() => {
    document.title = `${named} · Sojourn`;
  }, [named]);
  return (
    <div className={style.window} data-full-window>
      <div className={style.bar}>
        {back}
        <div className={style.heading}>
          <h1 tabIndex={-1}>{title}</h1>
          {status && <div>{status}</div>}
        </div>
        <div className={style.actions}>{actions}</div>
      </div>
      <div className={style.content}>{children}</div>
    </div>
  );
}
