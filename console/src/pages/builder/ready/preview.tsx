// What a ready journey does, and the emails that it sends.
import { useState } from "react";
import type { ReadyEmail, ReadyJourney } from "../../../api/journeys/ready";
import { ChoiceGroup, Panel } from "../../../components";
import { EmailView } from "../../../components/email/email";
import { toSentence } from "../../../format/states";
import style from "./ready.module.css";

export function Outline({ journey: { outline, omitted } }: { journey: ReadyJourney }) {
  if (outline.length + omitted.length === 0) return null;
  return (
    <Panel title="How it works">
      <ol className={style.outline}>
        {outline.map((line, index) => (
          // Two waits can have the same words.
          // oxlint-disable-next-line react/no-array-index-key
          <li key={index}>{line}</li>
        ))}
      </ol>
      {omitted.length > 0 && (
        <div className={style.omitted}>
          <h3>Left out</h3>
          {omitted.map((line) => (
            <p key={line}>{toSentence(line)}</p>
          ))}
        </div>
      )}
    </Panel>
  );
}

export function Emails({ emails }: { emails: readonly ReadyEmail[] }) {
  const [chosen, choose] = useState("0");
  const position = Math.min(Number(chosen), emails.length - 1);
  const shown = emails[position];
  if (!shown) return null;

  const options = emails.map((_, index) => [String(index), `Email ${index + 1}`] as const);
  const { subject, html } = shown;
  return (
    <div className={style.emails}>
      <Panel
        title="Preview with sample data"
        beside={
          emails.length > 1 && <ChoiceGroup label="Email" value={String(position)} options={options} choose={choose} />
        }
      >
        <EmailView email={{ from: "", to: "", replyTo: "", preheader: "", subject, html }} />
      </Panel>
    </div>
  );
}
