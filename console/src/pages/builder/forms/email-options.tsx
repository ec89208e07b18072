// The fields of an email that older clusters ignore, and that are therefore not offered there.
import { Suspense, lazy } from "react";
import type { Path } from "../../../document";
import { EMAIL_EXTRAS_FEATURE_LEVEL } from "../../../document/feature-levels";
import { isToMembers } from "../../../document/members";
import { useForm, useValue } from "./context";
import { CheckboxField, ChipsField } from "./fields";

const EmailExtras = lazy(() => import("./email-extras"));

const useHasExtras = () => useForm().known.featureLevel >= EMAIL_EXTRAS_FEATURE_LEVEL;

/** `path` is that of the action's map. */
export function AttachmentAndInvitationFields({ path }: { path: Path }) {
  if (!useHasExtras()) return null;
  return (
    <Suspense>
      <EmailExtras path={path} />
    </Suspense>
  );
}

const validateAddress = (text: string) => (/@|\{\{/.test(text) ? undefined : "Enter an email address.");

export function CopyAndTrackingFields({ path }: { path: Path }) {
  const [body] = useValue(path);
  const allowsCopies = !isToMembers(body);
  if (!useHasExtras()) return null;
  return (
    <>
      {allowsCopies && (
        <>
          <ChipsField one path={[...path, "cc"]} label="Cc" validate={validateAddress} />
          <ChipsField
            one
            path={[...path, "bcc"]}
            label="Bcc"
            validate={validateAddress}
            hint="Only transactional and staff emails can have copies. An email with copies is never tracked."
          />
        </>
      )}
      <CheckboxField
        fallback
        path={[...path, "track"]}
        label="Allow tracking of opens and clicks"
        hint="Turn this off for receipts and private links."
      />
    </>
  );
}
