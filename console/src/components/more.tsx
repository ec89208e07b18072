import { type ReactNode, useState } from "react";
import style from "./panel.module.css";
import { Command } from "./text";

/** A collapsed section with the equivalent CLI command. */
export function AsCommand({ children }: { children: string }) {
  return (
    <details className={style.more}>
      <summary>Command line</summary>
      <Command>{children}</Command>
    </details>
  );
}

/** Fields that most people leave alone. They stay open while one of them needs attention. */
export function MoreOptions({ needed, children }: { needed: boolean; children: ReactNode }) {
  const [open, setOpen] = useState(false);
  if (needed && !open) setOpen(true);
  return (
    <details className={style.more} open={open}>
      <summary
        onClick={(event) => {
          event.preventDefault();
          setOpen(!open);
        }}
      >
        More options
      </summary>
      {children}
    </details>
  );
}
