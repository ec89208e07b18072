// The part of a step's or stage's form that most people never need.
import { type ReactNode, useState } from "react";
import { type Path, isWithinPath } from "../../../document";
import { useForm } from "./context";
import style from "./forms.module.css";

/** It opens by itself when one of `paths` has an error or is to be shown. */
export function Advanced({ paths, children }: { paths: readonly Path[]; children: ReactNode }) {
  const { opened, problems } = useForm();
  const isInside = (path: Path) => paths.some((outer) => isWithinPath(path, outer));
  const needed = [opened, ...problems.filter(({ warning }) => !warning).map(({ path }) => path)]
    .filter(isInside)
    .join(" ");

  const [state, setState] = useState({ isOpen: needed !== "", needed });
  if (state.needed !== needed) setState({ isOpen: state.isOpen || needed !== "", needed });
  return (
    <details
      className={style.advanced}
      open={state.isOpen}
      onToggle={(event) =>
        event.target === event.currentTarget && setState({ isOpen: event.currentTarget.open, needed })
      }
    >
      <summary>Advanced</summary>
      {state.isOpen && children}
    </details>
  );
}
