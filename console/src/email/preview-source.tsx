// Says which of a preview's values are real and which are made up.
import { PreviewTemplateResponse_ExampleGap as ExampleGap, type PreviewExample } from "../api/messaging/templates";
import { useSignalTitles } from "../api/signals/signal-titles";
import { Tag } from "../components";
import { formatList } from "../format/numbers";
import { formatRelativeTime } from "../format/times";
import { useRoute } from "../routing";
import { fieldTitle } from "./blocks/field";
import style from "./review.module.css";
import type { ValueSources } from "./value-sources";

const gapReasons: Partial<Record<ExampleGap, string>> = {
  [ExampleGap.NO_JOURNEY]: "Real data appears once a journey sends this email.",
  [ExampleGap.INVALID_JOURNEY]: "Real data appears once the journey’s problems are fixed.",
  [ExampleGap.NOT_RECEIVED]: "Real data appears once a signal supplies it.",
  [ExampleGap.NOT_PERMITTED]: "You need permission to view signals to see real data.",
};

function RealSignals({ examples }: { examples: readonly PreviewExample[] }) {
  const titles = useSignalTitles(useRoute().workspace);
  const signals = examples.map(
    ({ type, receivedAt, shortened }) =>
      `“${titles.of(type)}” (${formatRelativeTime(receivedAt)}${shortened ? ", shortened" : ""})`,
  );
  return (
    <p>
      <Tag tone="good">Real data</Tag> From the latest {formatList(signals)}.
    </p>
  );
}

export function PreviewSource({ sources }: { sources: ValueSources | undefined }) {
  if (!sources) return null;
  const { examples, exampleGap, invented } = sources;
  if (examples.length === 0 && invented.length === 0) return null;

  const names = [...new Set(invented.map((name) => fieldTitle(name).toLowerCase()))];
  const inventsVariables = invented.some((name) => name.startsWith("vars"));
  return (
    <div className={style.sources} role="note" aria-label="Source of the values">
      {examples.length > 0 && <RealSignals examples={examples} />}
      {invented.length > 0 && (
        <p>
          <Tag tone="warn">Made-up samples</Tag> For {formatList(names)}. {inventsVariables && gapReasons[exampleGap]}
        </p>
      )}
    </div>
  );
}
