import { type ReactNode, useEffect } from "react";
import style from "./page.module.css";

/** The layout of a page: its title and action buttons above the content. */
export function Page({
  title,
  named,
  beside,
  actions,
  children,
}: {
  title: ReactNode;
  named: string;
  beside?: ReactNode;
  actions?: ReactNode;
  children: ReactNode;
}) {
  useEffect(() => {
    document.title = `${named} · Sojourn`;
  }, [named]);
  return (
    <div className={style.page}>
      <div className={style.head}>
        <div className={style.title}>
          <h1 tabIndex={-1}>{title}</h1>
          {beside && <div className={style.below}>{beside}</div>}
        </div>
        {actions && <div className={style.actions}>{actions}</div>}
      </div>
      {children}
    </div>
  );
}
