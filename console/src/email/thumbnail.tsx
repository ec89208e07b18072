// A small picture of the email that a step of a journey sends.
import { useApiQuery, useRead } from "../api";
import { Templates } from "../api/messaging/templates";
import { Icon } from "../components";
import { EmailFrame } from "../components/email/frame";
import { reviewEmail } from "./reviewed-email";

const THUMBNAIL_VIEWPORT_PIXELS = 480;

/** The server renders only a few previews at once, so thumbnails take turns. */
let lastThumbnail: Promise<unknown> = Promise.resolve();

function loadThumbnail(workspace: string, name: string, text: string | undefined, signal: AbortSignal) {
  const reviewed = lastThumbnail.then(() => reviewEmail({ workspace, name, text }, signal));
  lastThumbnail = reviewed.catch(() => undefined);
  return reviewed;
}

export const useSavedTemplates = (workspace: string) =>
  useRead(Templates.method.list, { workspace }, { every: 30_000 }).data?.templates;

interface EmailThumbnailProps {
  workspace: string;
  template: string;
  /** The text of a template that is not saved yet. */
  unsavedText?: string;
}

/** An email without a design, or one that the user may not preview, gets an icon. */
export function EmailThumbnail({ workspace, template, unsavedText }: EmailThumbnailProps) {
  const saved = useSavedTemplates(workspace)?.find(({ name }) => name === template);
  const html = useApiQuery(
    ["thumbnail", workspace, template, String(saved?.revision), unsavedText],
    (signal) => loadThumbnail(workspace, template, unsavedText, signal),
    { when: saved !== undefined || unsavedText !== undefined, every: false, keep: 3 },
  ).data?.email?.html;
  if (html === undefined) return <Icon name="email" size={20} />;
  return <EmailFrame title="Thumbnail" html={html} width={THUMBNAIL_VIEWPORT_PIXELS} />;
}
