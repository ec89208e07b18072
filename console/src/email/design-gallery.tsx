// The ready-made designs, as the server renders them in the workspace's brand.
import { useApiQuery } from "../api";
import { ReadResult } from "../components";
import { EmailFrame } from "../components/email/frame";
import style from "./design-gallery.module.css";
import { blankDesign, type Design, designs } from "./designs/designs";
import { printTemplate } from "./draft";
import { useReviewedEmail } from "./reviewed-email";
import { designedTemplate, loadStarterContext } from "./starter";

const THUMBNAIL_VIEWPORT_PIXELS = 660;

function DesignThumbnail({ workspace, title, text }: { workspace: string; title: string; text: string }) {
  const html = useReviewedEmail({ workspace, text }).data?.email?.html;
  return (
    <div className={style.thumbnail} inert>
      {html !== undefined && (
        <EmailFrame title={`Thumbnail of ${title}`} html={html} width={THUMBNAIL_VIEWPORT_PIXELS} />
      )}
    </div>
  );
}

interface DesignGalleryProps {
  workspace: string;
  chosen?: Design;
  /** `text` is a whole template. */
  choose: (text: string, design: Design) => void;
}

export function DesignGallery({ workspace, chosen, choose }: DesignGalleryProps) {
  const read = useApiQuery(["template starter", workspace], (signal) => loadStarterContext(workspace, signal), {
    every: false,
  });
  return (
    <ReadResult read={read} lines={8}>
      {(context) => (
        <ul className={style.gallery} aria-label="Designs">
          {[blankDesign, ...designs].map((design) => {
            const draft = designedTemplate(context, design);
            // The server renders nothing without a subject.
            const sample = printTemplate({ ...draft, subject: design.title });
            return (
              <li key={design.title}>
                <DesignThumbnail workspace={workspace} title={design.title} text={sample} />
                <button
                  type="button"
                  aria-pressed={chosen && design === chosen}
                  onClick={() => choose(printTemplate(draft), design)}
                >
                  {design.title}
                </button>
              </li>
            );
          })}
        </ul>
      )}
    </ReadResult>
  );
}
