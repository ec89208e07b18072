// The controls for a brand's logo, colours and font.
import type { ComponentProps } from "react";
import { refreshAll, toApiError, useRead } from "../../api";
import { useCan } from "../../api/access/can";
import { Pictures } from "../../api/messaging/pictures";
import { Button, ErrorBox, SelectField, TextField, useWrite } from "../../components";
import type { bindInput } from "../../components/submit";
import { ACCEPTED_PICTURE_TYPES, uploadPicture } from "../../email/upload-picture";
import { fieldErrors } from "../../format/api-error";
import style from "./brand.module.css";

/** Fonts that most readers have installed. */
export const FONT_OPTIONS = new Map([
  ["", "Helvetica"],
  ["Arial, sans-serif", "Arial"],
  ["Tahoma, Verdana, sans-serif", "Tahoma"],
  ["Trebuchet MS, Helvetica, sans-serif", "Trebuchet"],
  ["Verdana, sans-serif", "Verdana"],
  ["Georgia, serif", "Georgia"],
  ["Palatino Linotype, Palatino, Georgia, serif", "Palatino"],
  ["Courier New, monospace", "Courier"],
]);

export const LOGO_WIDTH_OPTIONS = new Map([
  ["0", "Automatic"],
  ["96", "Small"],
  ["160", "Medium"],
  ["260", "Large"],
]);

/** Also offers the current value, which a command or file may have set to anything. */
export function PresetField({
  options,
  ...field
}: ComponentProps<typeof SelectField> & { options: ReadonlyMap<string, string>; value: string }) {
  return (
    <SelectField {...field}>
      {[...new Set([...options.keys(), field.value])].map((value) => (
        <option key={value} value={value}>
          {options.get(value) ?? value}
        </option>
      ))}
    </SelectField>
  );
}

type ColourFieldProps = ReturnType<typeof bindInput> & {
  label: string;
  /** The colour that applies while the field is empty. */
  placeholder: string;
  disabled: boolean;
  error?: string;
};

export function ColourField(field: ColourFieldProps) {
  const { label, placeholder, value, disabled, onChange } = field;
  const digits = /^#?((?:[\da-f]{3}){1,2})$/i.exec(value.trim())?.[1];
  const swatch = digits ? `#${digits.length === 3 ? digits.replaceAll(/./g, "$&$&") : digits}` : placeholder;
  return (
    <div className={style.colour}>
      <TextField {...field} />
      <input
        type="color"
        aria-label={`Pick the ${label.toLowerCase()}`}
        value={swatch}
        disabled={disabled}
        onChange={onChange}
      />
    </div>
  );
}

interface LogoFieldProps {
  workspace: string;
  logo: string;
  disabled: boolean;
  set: (logo: string) => void;
}

export function LogoField({ workspace, logo, disabled, set }: LogoFieldProps) {
  const mayRead = useCan("journeys.read");
  const mayUpload = useCan("journeys.publish") && !disabled;
  const pictures = useRead(Pictures.method.list, { workspace }, { every: false, when: mayRead }).data?.pictures;
  const path = pictures?.find(({ name }) => name === logo)?.path;

  const upload = useWrite(async (file: File) => {
    set((await uploadPicture(workspace, file)).name);
    await refreshAll();
  }, toApiError);
  const { errors, rest } = fieldErrors(upload.error, { file: "data" });
  return (
    <>
      {logo !== "" && (
        <div className={style.logo}>
          {path ? <img src={path} alt="Your logo" /> : logo}
          <Button small disabled={disabled} onClick={() => set("")}>
            Remove logo
          </Button>
        </div>
      )}
      <TextField
        label="Upload a logo"
        type="file"
        accept={ACCEPTED_PICTURE_TYPES}
        hint="It appears on white. Without one, emails show the company’s name."
        disabled={!mayUpload || upload.busy}
        error={errors.file}
        onChange={({ target }) => {
          const file = target.files?.[0];
          if (file) upload.run(file);
          // The same file can then be chosen again.
          target.value = "";
        }}
      />
      {rest && <ErrorBox error={rest} />}
    </>
  );
}
