// The brand and company details, beside an email that shows them.
import { useState } from "react";
import { callWrite, refreshAll, useDebounced } from "../../api";
import { useSession } from "../../api/access/session";
import { useWorkspace, type Workspace, Workspaces } from "../../api/workspaces/workspaces";
import {
  Button,
  ErrorBox,
  MutedText,
  Notice,
  Panel,
  ReadResult,
  TextArea,
  TextField,
  useWrite,
} from "../../components";
import { LeaveGuard } from "../../components/unsaved-changes";
import { EmailView } from "../../components/email/email";
import { bindInput } from "../../components/submit";
import { welcomeDesign } from "../../email/designs/designs";
import { DEFAULT_COLOUR, printTemplate } from "../../email/draft";
import { EmailWarnings } from "../../email/review";
import { useReviewedEmail } from "../../email/reviewed-email";
import { designedTemplate } from "../../email/starter";
import { fieldErrors } from "../../format/api-error";
import { currentUserName } from "../../format/me";
import { ColourField, FONT_OPTIONS, LOGO_WIDTH_OPTIONS, LogoField, PresetField } from "./brand-fields";
import style from "./brand.module.css";
import type { SectionProps } from "./sections";
import shared from "./settings.module.css";

const DEFAULT_BACKGROUND = "#f3f4f6";

const toFormValues = ({ company, brand }: Workspace) => ({
  name: company?.name ?? "",
  address: company?.address ?? "",
  email: company?.email ?? "",
  phone: company?.phone ?? "",
  website: company?.website ?? "",
  logo: brand?.logo ?? "",
  logoWidth: String(brand?.logoWidth ?? 0),
  colour: brand?.colour ?? "",
  background: brand?.background ?? "",
  font: brand?.font ?? "",
  senderName: brand?.senderName ?? "",
  senderAddress: brand?.senderAddress ?? "",
  replyTo: brand?.replyTo ?? "",
  privacyUrl: brand?.privacyUrl ?? "",
});
type FormValues = ReturnType<typeof toFormValues>;

const requestFields = {
  name: "settings.company.name",
  address: "settings.company.address",
  email: "settings.company.email",
  phone: "settings.company.phone",
  website: "settings.company.website",
  logoWidth: "settings.brand.logo_width",
  colour: "settings.brand.colour",
  background: "settings.brand.background",
  font: "settings.brand.font",
  senderName: "settings.brand.sender_name",
  senderAddress: "settings.brand.sender_address",
  replyTo: "settings.brand.reply_to",
  privacyUrl: "settings.brand.privacy_url",
};

const withScheme = (website: string) => (website === "" || website.includes("://") ? website : `https://${website}`);

/** The colour is always stated, so that the workspace has a brand even if only its company was filled in. */
const toSettings = ({ name, address, email, phone, website, logoWidth, colour, privacyUrl, ...brand }: FormValues) => ({
  company: { name, address, email, phone, website: withScheme(website.trim()) },
  brand: {
    ...brand,
    colour: colour || DEFAULT_COLOUR,
    logoWidth: Number(logoWidth),
    privacyUrl: withScheme(privacyUrl.trim()),
  },
});

/** It has no mistakes of its own, so that every warning concerns the settings. */
const SAMPLE_EMAIL = printTemplate(
  designedTemplate(
    { attributes: [] },
    { ...welcomeDesign, sections: () => welcomeDesign.sections({ greeting: "Hi Alex,", website: "preferences:" }) },
  ),
);

function BrandPreview({ workspace, values }: { workspace: string; values: FormValues }) {
  const settled = JSON.parse(useDebounced(JSON.stringify(values), 300)) as FormValues;
  const read = useReviewedEmail({ workspace, text: SAMPLE_EMAIL, ...toSettings(settled) }, { keepsPrevious: true });

  // A value that is half typed is refused, and the last valid preview stays.
  const [lastValid, setLastValid] = useState(read.data);
  if (read.data && read.data !== lastValid) setLastValid(read.data);
  return (
    <ReadResult read={{ ...read, data: lastValid }} lines={8}>
      {({ email, error, warnings }) => (
        <>
          {email && <EmailView email={{ ...email, subject: "" }} />}
          <EmailWarnings warnings={error ? [error, ...warnings] : warnings} />
        </>
      )}
    </ReadResult>
  );
}

function BrandForm({ workspace }: { workspace: Workspace }) {
  const session = useSession();
  const disabled = !session.can("workspace.write", workspace.name);
  // Only the edits are kept, so that saving does not undo a colleague's changes to other fields.
  const [edits, setEdits] = useState<Partial<FormValues>>({});
  const values = { ...toFormValues(workspace), ...edits };
  const isEdited = Object.keys(edits).length > 0;

  const { submit, busy, done, error } = useWrite(async () => {
    await callWrite(Workspaces.method.update, {
      workspace: workspace.name,
      settings: toSettings(values),
      actor: currentUserName(),
    });
    await refreshAll();
    setEdits((latest) => (latest === edits ? {} : latest));
  });
  const { errors, rest } = fieldErrors(error, requestFields);
  const setter = (key: keyof FormValues) => (value: string) => setEdits((old) => ({ ...old, [key]: value }));
  const field = (key: keyof typeof requestFields) => ({
    ...bindInput(values[key], setter(key)),
    disabled,
    error: errors[key],
  });

  return (
    <form className={style.page} onSubmit={submit}>
      <div className={style.stack}>
        <Panel title="Look">
          <div className={style.stack}>
            <LogoField workspace={workspace.name} logo={values.logo} disabled={disabled} set={setter("logo")} />
            <div className={shared.pair}>
              <ColourField label="Brand colour" placeholder={DEFAULT_COLOUR} {...field("colour")} />
              <ColourField label="Background" placeholder={DEFAULT_BACKGROUND} {...field("background")} />
              <PresetField label="Font" options={FONT_OPTIONS} {...field("font")} />
              {values.logo !== "" && (
                <PresetField label="Logo size" options={LOGO_WIDTH_OPTIONS} {...field("logoWidth")} />
              )}
            </div>
          </div>
        </Panel>
        <Panel title="Company">
          <div className={style.stack}>
            <div className={shared.pair}>
              <TextField label="Company name" {...field("name")} />
              <TextField label="Website" {...field("website")} />
            </div>
            <TextArea
              label="Postal address"
              hint="Shown in the footer of your emails."
              rows={2}
              {...field("address")}
            />
            <div className={shared.pair}>
              <TextField label="Email" type="email" {...field("email")} />
              <TextField label="Phone" type="tel" {...field("phone")} />
            </div>
            <TextField
              label="Privacy policy"
              placeholder="https://example.com/privacy"
              hint="Your forms, public pages and branded emails link to it."
              {...field("privacyUrl")}
            />
          </div>
        </Panel>
        <Panel title="Sender">
          <div className={style.stack}>
            <TextField label="Sender name" placeholder={values.name} {...field("senderName")} />
            <TextField
              label="Sender address"
              type="email"
              hint="Leave it empty for the default. Your email provider must allow any other address."
              {...field("senderAddress")}
            />
            <TextField
              label="Reply to"
              type="email"
              hint="For journeys to notice replies, connect your provider’s replies under Settings → Connections."
              {...field("replyTo")}
            />
          </div>
        </Panel>
      </div>
      <div className={style.preview}>
        <Panel
          title="Your brand"
          beside={
            !disabled && (
              <Button type="submit" look="primary" disabled={busy || !isEdited}>
                Save brand
              </Button>
            )
          }
        >
          <div className={style.stack}>
            {rest && <ErrorBox error={rest} />}
            {error && !rest && <Notice tone="bad">Nothing was saved. Correct the marked field.</Notice>}
            {done && !isEdited && <Notice tone="good">Brand saved.</Notice>}
            <MutedText>
              Changes reach your forms, your unsubscribe page and every email that uses the brand, also in running
              journeys.
            </MutedText>
            {session.can("journeys.read", workspace.name) && (
              <BrandPreview workspace={workspace.name} values={values} />
            )}
          </div>
        </Panel>
      </div>
      <LeaveGuard isUnsaved={() => isEdited} />
    </form>
  );
}

export default function BrandSection({ workspace: name }: SectionProps) {
  return (
    <ReadResult read={useWorkspace(name)}>
      {({ workspace }) => workspace && <BrandForm key={name} workspace={workspace} />}
    </ReadResult>
  );
}
