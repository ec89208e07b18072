// Whose opens and clicks the workspace tracks.
import { MutedText, Panel, SelectField } from "../../components";
import style from "./settings.module.css";

const trackingModes = [
  {
    mode: "everyone",
    label: "Everyone",
    effect: "Readers are tracked unless they decline, which they can do on the preference page.",
  },
  {
    mode: "agreed",
    label: "Only readers who agreed",
    effect:
      "Readers can agree in a sign-up form or on the preference page, and you can import their answers. Open and click rates leave out everyone else.",
  },
  { mode: "nobody", label: "Nobody", effect: "Emails have no tracking image, and their links are left as they are." },
];

export function TrackingPanel({ mode, set }: { mode: string; set: (mode: string) => void }) {
  return (
    <Panel title="Open and click tracking">
      <div className={style.section}>
        <MutedText>
          Some countries require each reader’s consent to tracking. A change applies to the emails that are sent
          afterwards.
        </MutedText>
        <div className={style.inline}>
          <SelectField label="Track" value={mode} onChange={({ target }) => set(target.value)}>
            {trackingModes.map((one) => (
              <option key={one.mode} value={one.mode}>
                {one.label}
              </option>
            ))}
          </SelectField>
        </div>
        <MutedText>{trackingModes.find((one) => one.mode === mode)?.effect}</MutedText>
      </div>
    </Panel>
  );
}
