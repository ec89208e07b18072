import { type ReactNode, useState } from "react";
import { useDeveloperMode } from "./developer-mode";
import style from "./panel.module.css";
import { CopyableCommand } from "./text";

/** A collapsed section with the equivalent CLI command. It appears in developer mode, or if the page refers to it. */
export function CliEquivalent({ needed = false, children }: { needed?: boolean; children: string }) {
  if (!useDeveloperMode() && !needed) return null;
  return (
    <details className={style.more}>
      <summary>Command line</summary>
      <CopyableCommand>{children}</CopyableCommand>
    </details>
  );
}

/** Fields that most people leave alone. They stay open while one of them needs attention. */
export function MoreOptions({
  label = "More options",
  needed,
  children,
}: {
  label?: string;
  needed: boolean;
  children: ReactNode;
}) {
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
        {label}
      </summary>
      {children}
    </details>
  );
}
