// The user's name, time zone and formats, and this browser's appearance.
import { useState } from "react";
import { callWrite } from "../../api";
import { People } from "../../api/access/people";
import { refreshSession, useSession } from "../../api/access/session";
import {
  Button,
  Checkbox,
  ChoiceGroup,
  ErrorBox,
  Notice,
  Panel,
  MutedText,
  SelectField,
  setDeveloperMode,
  TextField,
  useDeveloperMode,
  useWrite,
} from "../../components";
import { bindInput } from "../../components/submit";
import { type Density, currentDensity, setDensity, setTheme, type Theme, currentTheme } from "../../styles/theme";
import { fieldErrors } from "../../format/api-error";
import { browserFormats, saveBrowserFormats } from "../../format/formats";
import { currentUserName, setCurrentUserName } from "../../format/me";
import { formatDecimal, numberFormats } from "../../format/numbers";
import { dateFormats, formatDateTime, nowMicros, zoneName } from "../../format/times";
import style from "./settings.module.css";

const themes: readonly (readonly [Theme, string])[] = [
  ["system", "System"],
  ["light", "Light"],
  ["dark", "Dark"],
];
const densities: readonly (readonly [Density, string])[] = [
  ["normal", "Normal"],
  ["dense", "Compact"],
];
const timeZones = ["UTC", ...Intl.supportedValuesOf("timeZone")];

const renderOptions = (values: string[]) =>
  [...new Set(values)].map((value) => value && <option key={value}>{value}</option>);

function ProfileDetails() {
  const { person } = useSession();
  const [values, setValues] = useState(() => {
    const { name, phone, timeZone, numberFormat, dateFormat, timeFormat } = person?.settings ?? {
      name: currentUserName(),
      phone: "",
      ...browserFormats(),
    };
    return { name, phone, timeZone, numberFormat, dateFormat, timeFormat };
  });
  const [saved, setSaved] = useState<typeof values>();
  const field = (key: keyof typeof values) => bindInput(values[key], (value) => setValues({ ...values, [key]: value }));
  const { submit, busy, error } = useWrite(async () => {
    if (person) await callWrite(People.method.updateSelf, { settings: values });
    else {
      setCurrentUserName(values.name);
      saveBrowserFormats(values);
    }
    await refreshSession();
    setSaved(values);
  });
  const { errors, rest } = fieldErrors(error, { name: "settings.name", phone: "settings.phone" });
  return (
    <Panel title="Profile">
      <form className={style.form} onSubmit={submit}>
        {person && <TextField label="Email" hint="Shown next to your changes." readOnly value={person.email} />}
        <TextField
          label="Name"
          hint={!person && "Shown next to your changes. These settings are stored in this browser."}
          error={errors.name}
          {...field("name")}
        />
        {person && <TextField label="Phone" type="tel" error={errors.phone} {...field("phone")} />}
        <SelectField label="Time zone" {...field("timeZone")}>
          <option value="">Browser default ({new Intl.DateTimeFormat().resolvedOptions().timeZone})</option>
          {renderOptions([...timeZones, values.timeZone])}
        </SelectField>
        <div className={style.pair}>
          <SelectField label="Date format" {...field("dateFormat")}>
            <option value="">Browser default</option>
            {renderOptions(dateFormats)}
          </SelectField>
          <SelectField label="Time format" {...field("timeFormat")}>
            <option value="">24-hour</option>
            <option value="12h">12-hour</option>
          </SelectField>
        </div>
        <SelectField label="Number format" {...field("numberFormat")}>
          <option value="">Browser default</option>
          {renderOptions(numberFormats)}
        </SelectField>
        <MutedText>
          It is {formatDateTime(nowMicros(), 0n)} in {zoneName()}. Numbers look like {formatDecimal(1_234_567.8)}.
        </MutedText>
        {rest && <ErrorBox error={rest} />}
        {saved === values && !error && <Notice tone="good">Profile saved.</Notice>}
        <Button type="submit" look="primary" disabled={busy}>
          Save profile
        </Button>
      </form>
    </Panel>
  );
}

function AppearancePanel() {
  const [look, setLook] = useState(currentTheme);
  const [rows, setRows] = useState(currentDensity);
  const isDeveloper = useDeveloperMode();
  return (
    <Panel title="Appearance">
      <div className={style.form}>
        <div>
          <h3>Theme</h3>
          <ChoiceGroup
            label="Theme"
            value={look}
            options={themes}
            choose={(next) => {
              setTheme(next);
              setLook(next);
            }}
          />
        </div>
        <div>
          <h3>Density</h3>
          <ChoiceGroup
            label="Density"
            value={rows}
            options={densities}
            choose={(next) => {
              setDensity(next);
              setRows(next);
            }}
          />
        </div>
        <Checkbox
          label="Developer mode"
          hint="Shows commands, YAML editors, IDs and technical report fields in this browser."
          checked={isDeveloper}
          onChange={({ target }) => setDeveloperMode(target.checked)}
        />
      </div>
    </Panel>
  );
}

export default function ProfileSection() {
  return (
    <>
      <ProfileDetails />
      <AppearancePanel />
    </>
  );
}
