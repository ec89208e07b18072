// A rendered email: its headers, and its HTML on a desktop or a phone, or its plain text.
import { Fragment, useState } from "react";
import { formatBytes, pluralise } from "../../format/numbers";
import { ChoiceGroup } from "../field";
import { MutedText } from "../text";
import style from "./email.module.css";
import { EmailFrame } from "./frame";

const DESKTOP_WIDTH_PIXELS = 680;
const PHONE_WIDTH_PIXELS = 375;
/** A phone's browser lays out a document without a viewport at this width, and zooms out. */
const ZOOMED_OUT_WIDTH_PIXELS = 980;

export interface RenderedEmail {
  from: string;
  to: string;
  replyTo: string;
  subject: string;
  preheader: string;
  html?: string;
  text?: string;
  cc?: readonly string[];
  bcc?: readonly string[];
  attachments?: readonly { name: string; size: bigint }[];
  /** An invitation, in the iCalendar format. */
  calendar?: string;
}

function HtmlPart({ html, onPhone }: { html: string; onPhone: boolean }) {
  const [blocked, setBlocked] = useState(0);
  const hasViewport = /<meta\s[^<>]*name\s*=\s*["']?viewport/i.test(html);
  const phoneWidth = hasViewport ? PHONE_WIDTH_PIXELS : ZOOMED_OUT_WIDTH_PIXELS;
  return (
    <>
      <div className={style.screen} style={onPhone ? { maxWidth: PHONE_WIDTH_PIXELS } : undefined}>
        <EmailFrame
          title="HTML part"
          html={html}
          width={onPhone ? phoneWidth : DESKTOP_WIDTH_PIXELS}
          onRemoteImages={setBlocked}
        />
      </div>
      {onPhone && !hasViewport && (
        <MutedText>This email has no layout for phones, so some of them zoom out like this.</MutedText>
      )}
      {blocked > 0 && (
        <MutedText>
          {pluralise(blocked, "remote image")} not shown: the console loads nothing from other sites.
        </MutedText>
      )}
    </>
  );
}

const emailViews = [
  ["desktop", "Desktop"],
  ["phone", "Phone"],
  ["text", "Plain text"],
] as const;

export function EmailView({ email }: { email: RenderedEmail }) {
  const [chosen, choose] = useState<"desktop" | "phone" | "text">("desktop");
  const { html, text, cc = [], bcc = [], attachments = [], calendar } = email;
  const views = emailViews.filter(([view]) => view !== "text" || text !== undefined);
  const headers = [
    ["From", email.from],
    ["To", email.to],
    ["Cc", cc.join(", ")],
    ["Bcc", bcc.join(", ")],
    ["Reply to", email.replyTo],
    ["Subject", email.subject],
    ["Preheader", email.preheader],
    ["Attachments", attachments.map(({ name, size }) => (size ? `${name} (${formatBytes(size)})` : name)).join(", ")],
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
        {html !== undefined && (
          <div>
            <ChoiceGroup label="View" value={chosen} options={views} choose={choose} />
          </div>
        )}
      </div>
      {html !== undefined && (chosen !== "text" || text === undefined) ? (
        <HtmlPart html={html} onPhone={chosen === "phone"} />
      ) : (
        <pre className={style.text}>{text}</pre>
      )}
      {calendar && (
        <details>
          <summary>Calendar invitation</summary>
          <pre className={style.text}>{calendar}</pre>
        </details>
      )}
    </div>
  );
}
