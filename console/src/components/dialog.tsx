// A native dialog: it keeps the focus inside, Escape closes it, and the focus goes back to where it was.
import { type ComponentProps, type ReactNode, useEffect, useId, useRef } from "react";
import { formatList } from "../format/numbers";
import { announce } from "./announce";
import { Button, IconButton } from "./button";
import style from "./dialog.module.css";
import { ErrorBox } from "./panel";
import { useWrite } from "./write";

export function Dialog({
  title,
  close,
  wide,
  fullWindow,
  fullHeight,
  actions,
  children,
}: {
  title: ReactNode;
  close: () => void;
  wide?: boolean;
  /** The first child takes the height that is left. */
  fullWindow?: boolean;
  /** Keeps the fields and buttons in place while more content loads. */
  fullHeight?: boolean;
  /** Shown beside the title. */
  actions?: ReactNode;
  children: ReactNode;
}) {
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  useEffect(() => {
    const element = dialog.current;
    const before = document.activeElement;
    element?.showModal();
    element?.querySelector<HTMLElement>("[data-first]")?.focus();
    return () => {
      element?.close();
      if (before instanceof HTMLElement && before.isConnected) before.focus();
    };
  }, []);
  return (
    <dialog
      ref={dialog}
      className={`${style.dialog} ${wide ? style.wide : ""} ${fullWindow ? style.full : ""}`}
      data-full-height={fullHeight}
      aria-labelledby={id}
      onCancel={(event) => {
        // Closing a file picker or another dialog inside this one also fires the event.
        if (event.target !== event.currentTarget) return;
        event.preventDefault();
        close();
      }}
      onClose={({ target, currentTarget }) => {
        // A browser may refuse to let Escape be cancelled twice in a row. Only `close` decides.
        if (target === currentTarget && currentTarget.isConnected && !currentTarget.open) currentTarget.showModal();
      }}
    >
      <div className={style.head}>
        <h2 id={id}>{title}</h2>
        {actions}
        <IconButton icon="close" label="Close" small onClick={close} />
      </div>
      {children}
    </dialog>
  );
}

/** A dialog's fields, above a row of buttons that stays in view. */
export const DialogForm = ({ buttons, children, ...form }: ComponentProps<"form"> & { buttons: ReactNode }) => (
  <form {...form}>
    <div className={style.body}>{children}</div>
    <div className={style.buttons}>{buttons}</div>
  </form>
);

interface ConfirmDialogProps {
  title: ReactNode;
  /** The verb with its object: "Move to Live". */
  verb: string;
  danger?: boolean;
  wide?: boolean;
  fullHeight?: boolean;
  /** False disables the submit button. */
  ready?: boolean;
  /** The required inputs that are still missing. */
  needs?: readonly string[];
  close: () => void;
  /** Makes the change. Must be safe to repeat after an unknown outcome. Rejects with `OperationError`. */
  act: () => Promise<unknown>;
  /** Announced once it is done. */
  done: string;
  children: ReactNode;
}

/** The button that leaves a dialog. It must not look like the one beside it, such as "Cancel broadcast". */
export const dismissLabel = (verb: string) => (/^cancel\b/i.test(verb) ? "Go back" : "Cancel");

/** A dialog that confirms a change, makes it, and shows the error if it fails. */
export function ConfirmDialog({
  title,
  verb,
  danger,
  wide,
  fullHeight,
  ready = true,
  needs = [],
  close,
  act,
  done,
  children,
}: ConfirmDialogProps) {
  const { submit, busy, error } = useWrite(async () => {
    await act();
    announce(done);
    close();
  });
  return (
    <Dialog title={title} close={close} wide={wide} fullHeight={fullHeight}>
      <DialogForm
        onSubmit={submit}
        buttons={
          <>
            {needs.length > 0 && <p className={style.needs}>Required: {formatList(needs)}.</p>}
            <Button onClick={close}>{error?.unknown ? "Close" : dismissLabel(verb)}</Button>
            <Button type="submit" look={danger ? "danger" : "primary"} disabled={busy || !ready || needs.length > 0}>
              {busy ? "Working…" : error?.unknown ? "Try again" : verb}
            </Button>
          </>
        }
      >
        {children}
        {error && <ErrorBox error={error} />}
      </DialogForm>
    </Dialog>
  );
}
