// Areas of a page, and their empty, loading and error states.
import { type ReactNode, useId } from "react";
import type { ApiError } from "../format/api-error";
import { Button } from "./button";
import { DeveloperOnly } from "./developer-mode";
import { Icon, type IconName } from "./icon";
import style from "./panel.module.css";
import { CopyableCommand, LoadingSkeleton } from "./text";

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
            <code>{field}</code> {description}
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
  data: T | undefined;
  error: ApiError | undefined;
  again: () => void;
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
  if (read.data !== undefined) return children(read.data);
  if (read.error) return <ErrorBox error={read.error} again={read.again} />;
  return <LoadingSkeleton lines={lines} />;
}
