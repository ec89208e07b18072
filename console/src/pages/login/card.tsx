import { type ReactNode, useEffect } from "react";
import { Notice } from "../../components";
import type { ApiError } from "../../format/api-error";
import { formatDuration } from "../../format/times";
import style from "./login.module.css";

/** The frame of the pages that are shown without the console's navigation. */
export function LoginCard({ title, wide, children }: { title: string; wide?: boolean; children: ReactNode }) {
  useEffect(() => {
    document.title = `${title} · Sojourn`;
  }, [title]);
  return (
    <main className={style.screen}>
      <p className={style.brand}>
        <img src="/icon.svg" alt="" />
        Sojourn
      </p>
      <div className={style.card} data-wide={wide}>
        <h1>{title}</h1>
        {!isSecureContext && (
          <Notice tone="warn">Logging in needs HTTPS. Open the console at an https:// address.</Notice>
        )}
        {children}
      </div>
    </main>
  );
}

/** Shows why a login failed. The server's messages already say what to do. */
export function LoginError({ error }: { error: ApiError | undefined }) {
  if (!error) return null;
  const text = error.detail ?? error.fields[0]?.description ?? `${error.title}. Try again in a moment`;
  const wait = error.cause === "login_throttled" && formatDuration(Math.ceil((error.retryAfter ?? 0) / 1000));
  return <Notice tone="bad">{wait ? `${text}. Try again in ${wait}.` : `${text}.`}</Notice>;
}
