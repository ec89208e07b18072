// A rendered email: its headers, and its HTML or plain-text part.
import { Fragment, useEffect, useState } from "react";
import { pluralise } from "../../format/numbers";
import { ChoiceGroup } from "../field";
import { MutedText } from "../text";
import style from "./email.module.css";
import { showEmail } from "./inert";

export interface RenderedEmail {
  from: string;
  to: string;
  replyTo: string;
  subject: string;
  preheader: string;
  html?: string;
  text?: string;
}

function HtmlPart({ html }: { html: string }) {
  // A new object after each load, because a frame that reloads has a new document.
  const [loaded, setLoaded] = useState<{ frame: Window | null }>();
  const [blocked, setBlocked] = useState(0);
  useEffect(() => {
    // oxlint-disable-next-line react/set-state-in-effect
    if (loaded?.frame) setBlocked(showEmail(html, loaded.frame));
  }, [html, loaded]);
  return (
    <>
      <iframe
        title="HTML part"
        className={style.frame}
        // Same origin, so that the page can fill it. Never add allow-scripts.
        sandbox="allow-same-origin allow-popups allow-popups-to-escape-sandbox"
        srcDoc=""
        onLoad={({ currentTarget }) => setLoaded({ frame: currentTarget.contentWindow })}
      />
      {blocked > 0 && (
        <MutedText>
          {pluralise(blocked, "remote image")} not shown: the console loads nothing from other sites.
        </MutedText>
      )}
    </>
  );
}

const emailPartTabs = [
  ["html", "HTML"],
  ["text", "Plain text"],
] as const;

export function EmailView({ email }: { email: RenderedEmail }) {
  const [chosen, choose] = useState<"html" | "text">("html");
  const { html, text } = email;
  const headers = [
    ["From", email.from],
    ["To", email.to],
    ["Reply to", email.replyTo],
    ["Subject", email.subject],
    ["Preheader", email.preheader],
  ].filter(([, value]) => value !== "");
  return (
    <div className={style.email}>
      <div className={style.top}>
        <dl className={style.headers}>
          {headers.map(([name, value]) => (
            <Fragment key={name}>
              <dt>{name}</dt>
              <dd>{name === "Subject" ? <b>{value}</b> : value}</dd>
            </Fragment>
          ))}
        </dl>
        {html !== undefined && text !== undefined && (
          <div>
            <ChoiceGroup label="Part" value={chosen} options={emailPartTabs} choose={choose} />
          </div>
        )}
      </div>
      {html !== undefined && (chosen === "html" || text === undefined) ? (
        <HtmlPart html={html} />
      ) : (
        <pre className={style.text}>{text}</pre>
      )}
    </div>
  );
}
