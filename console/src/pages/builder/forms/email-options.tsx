// An email's attachments, invitation, copies and tracking.
import { Suspense, lazy } from "react";
import type { Path } from "../../../document";
import { isToMembers } from "../../../document/members";
import { useValue } from "./context";
import { CheckboxField, ChipsField } from "./fields";

const EmailExtras = lazy(() => import("./email-extras"));

/** `path` is that of the action's map. */
export function AttachmentAndInvitationFields({ path }: { path: Path }) {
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
