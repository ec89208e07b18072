// Areas of a page, and their empty, loading and error states.
import { type ReactNode, useId } from "react";
import { type ApiError, describeField } from "../format/api-error";
import { toSentence } from "../format/states";
import type { ReportProgress } from "../format/progress";
import { toMicros } from "../format/times";
import { Button } from "./button";
import { DeveloperOnly } from "./developer-mode";
import { Icon, type IconName } from "./icon";
import style from "./panel.module.css";
import { CopyableCommand, LoadingSkeleton, Time } from "./text";

export function Panel({
  title,
  beside,
  flush,
  children,
}: {
  title?: ReactNode;
  beside?: ReactNode;
  flush?: boolean;
  children: ReactNode;
}) {
  const id = useId();
  return (
    <section className={style.panel} aria-labelledby={title ? id : undefined}>
      {title && (
        <div className={style.head}>
          <h2 id={id}>{title}</h2>
          {beside}
        </div>
      )}
      <div className={flush ? style.flush : style.body}>{children}</div>
    </section>
  );
}

/** What failed, what that means and what to do. */
export function ErrorBox({ error, again, children }: { error: ApiError; again?: () => void; children?: ReactNode }) {
  return (
    <div className={`${style.error} ${error.passing || error.unknown ? style.passing : ""}`} role="alert">
      <Icon name="warning" />
      <div>
        <b>{error.title}</b>
        {error.detail && <p>{error.detail}</p>}
        {error.fields.map(({ field, description }) => (
          <p key={`${field} ${description}`}>
            {[describeField(field), toSentence(description)].filter(Boolean).join(": ")}
          </p>
        ))}
        <p className={style.quiet}>{error.advice}</p>
        {(again ?? children) && (
          <div className={style.buttons}>
            {again && (
              <Button small onClick={again}>
                Try again
              </Button>
            )}
            {children}
          </div>
        )}
      </div>
    </div>
  );
}

/** An empty state: a short explanation, optionally with a button and, in developer mode, a CLI command. */
export function EmptyState({
  title,
  icon,
  children,
  action,
  command,
}: {
  title: string;
  icon?: IconName;
  children?: ReactNode;
  action?: ReactNode;
  command?: string;
}) {
  return (
    <div className={style.empty}>
      {icon && <Icon name={icon} size={20} />}
      <p className={style.what}>{title}</p>
      {children && <p>{children}</p>}
      {action}
      {command && (
        <DeveloperOnly>
          <CopyableCommand>{command}</CopyableCommand>
        </DeveloperOnly>
      )}
    </div>
  );
}

interface LoadState<T> {
  /** When the data was current, in milliseconds since 1970. It is 0 for data that was kept from another request. */
  at?: number;
  progress?: ReportProgress;
  data: T | undefined;
  error: ApiError | undefined;
  again: () => void;
}

/** The progress of a long report, and the age of the data that is shown in the meantime. */
export function ProgressNote({ progress, data, at }: LoadState<unknown>) {
  if (!progress) return null;
  const { step, percent } = progress;
  const age = at ? (
    <span>
      Last computed: <Time at={toMicros(at)} />
    </span>
  ) : (
    <span>The numbers below are from before your change.</span>
  );
  return (
    <p className={style.progress}>
      <progress aria-label={step} max={100} value={percent} />
      <span>{percent === undefined ? `${step}…` : `${step}: ${percent}%`}</span>
      {data !== undefined && age}
    </p>
  );
}

/** Renders the data of a read, a placeholder while it loads, or the error if it never succeeded. */
export function ReadResult<T>({
  read,
  lines,
  children,
}: {
  read: LoadState<T>;
  lines?: number;
  children: (data: T) => ReactNode;
}) {
  const placeholder = read.error ? (
    <ErrorBox error={read.error} again={read.again} />
  ) : (
    <LoadingSkeleton lines={lines} />
  );
  return (
    <>
      <ProgressNote {...read} />
      {read.data === undefined ? placeholder : children(read.data)}
    </>
  );
}
