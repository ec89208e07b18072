// Small text components for statuses, times and commands.
import { type ReactNode, useEffect, useState } from "react";
import { formatClockTime, formatExactTime, toDate, formatRelativeTime } from "../format/times";
import { Button } from "./button";
import { Icon, type IconName } from "./icon";
import style from "./text.module.css";

export type Tone = "good" | "warn" | "bad" | "held" | "accent" | "quiet";

/** A status badge. It always has text, so that colour is never the only cue. */
export function Tag({ tone, icon, children }: { tone: Tone; icon?: IconName; children: ReactNode }) {
  return (
    <span className={`${style.tag} ${tone === "quiet" ? "" : style[tone]}`}>
      {icon && <Icon name={icon} size={14} />}
      <span>{children}</span>
    </span>
  );
}

export const MutedText = ({ children }: { children: ReactNode }) => <span className={style.quiet}>{children}</span>;

/** Text for screen readers only. */
export const ScreenReaderText = ({ children }: { children: ReactNode }) => (
  <span className={style.hidden}>{children}</span>
);

/** A time, with the exact instant in its tooltip. */
export function Time({ at, as = "when" }: { at: bigint; as?: "when" | "clock" }) {
  return (
    <time dateTime={toDate(at).toISOString()} title={formatExactTime(at)}>
      {as === "clock" ? formatClockTime(at) : formatRelativeTime(at)}
    </time>
  );
}

/** A shell command to copy. Without the Clipboard API, as on plain HTTP from another machine, a click selects it. */
export function CopyableCommand({ children, what = "the command" }: { children: string; what?: string }) {
  const [copied, setCopied] = useState(false);
  useEffect(() => {
    if (!copied) return undefined;
    const timer = setTimeout(() => setCopied(false), 2_000);
    return () => clearTimeout(timer);
  }, [copied]);
  const clipboard = globalThis.navigator?.clipboard;
  return (
    <div className={style.code}>
      <code>{children}</code>
      {clipboard && (
        <Button
          small
          look="quiet"
          onClick={() => {
            void clipboard.writeText(children).then(() => setCopied(true));
          }}
        >
          <Icon name={copied ? "check" : "copy"} size={14} />
          {copied ? "Copied" : "Copy"}
          <ScreenReaderText>{copied ? "" : ` ${what}`}</ScreenReaderText>
        </Button>
      )}
    </div>
  );
}

/** A loading skeleton, which appears after 200 ms. */
export function LoadingSkeleton({ lines = 4, what = "Loading" }: { lines?: number; what?: string }) {
  return (
    <div className={style.waiting} role="status" aria-label={what}>
      {Array.from({ length: lines }, (_, line) => (
        <span key={line} />
      ))}
    </div>
  );
}
