import { createContext, type ReactNode, use, useEffect } from "react";
import style from "./page.module.css";

/** Arranges a page's content below its title, such as beside a menu. */
export const ContentLayoutContext = createContext((content: ReactNode): ReactNode => content);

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
  const arrange = use(ContentLayoutContext);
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
      {arrange(children)}
    </div>
  );
}
