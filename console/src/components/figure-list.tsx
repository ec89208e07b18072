// A panel's headline numbers, each with a title and a note.
import type { ReactNode } from "react";
import style from "./figure-list.module.css";

export const FigureList = ({ children }: { children: ReactNode }) => <dl className={style.figures}>{children}</dl>;

export const Figure = ({ title, value, note }: { title: string; value: ReactNode; note?: ReactNode }) => (
  <div>
    <dt>{title}</dt>
    <dd>
      <b>{value}</b> {note && <small>{note}</small>}
    </dd>
  </div>
);
