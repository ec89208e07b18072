// A template in the gallery: a thumbnail of the email, its subject, and the journeys that send it.
import { Fragment, useEffect, useRef, useState } from "react";
import { Link } from "../../routing";
import { fillWithSamples } from "../../document/samples";
import { Time } from "../../components";
import { showEmail } from "../../components/email/inert";
import { journeyRoute } from "../../routing/journey-route";
import { humaniseId } from "../../format/states";
import { call, useApiQuery } from "../../api";
import { type Template, Templates } from "../../api/messaging/templates";
import style from "./card.module.css";
import { languageName, templateTitle, variantsOf } from "../../email/language";
import { useSenders } from "../../email/use-senders";

const sampleAttributes = JSON.stringify({ name: "Alex", first_name: "Alex" });

/** The email is rendered when its card first comes into view. */
function Thumbnail({ workspace, template: { name, revision } }: { workspace: string; template: Template }) {
  const box = useRef<HTMLDivElement>(null);
  const [isSeen, setSeen] = useState(false);
  const [loaded, setLoaded] = useState<{ frame: Window | null }>();
  useEffect(() => {
    const watch = new IntersectionObserver((entries) => entries.some((one) => one.isIntersecting) && setSeen(true));
    if (box.current) watch.observe(box.current);
    return () => watch.disconnect();
  }, []);
  const html = useApiQuery(
    ["thumbnail", workspace, name, String(revision)],
    (signal) => call(Templates.method.preview, { workspace, name, attributes: sampleAttributes }, signal),
    { every: false, when: isSeen },
  ).data?.email?.html;
  useEffect(() => {
    if (html !== undefined && loaded?.frame) showEmail(fillWithSamples(html), loaded.frame);
  }, [html, loaded]);
  return (
    <div ref={box} className={style.thumbnail} inert>
      {html !== undefined && (
        <iframe
          title={`Thumbnail of ${humaniseId(name)}`}
          // Same origin, so that the page can fill it. Never add allow-scripts.
          sandbox="allow-same-origin"
          srcDoc=""
          onLoad={({ currentTarget }) => setLoaded({ frame: currentTarget.contentWindow })}
        />
      )}
    </div>
  );
}

export const TemplateUsage = ({ senders }: { senders: ReturnType<typeof useSenders> }) =>
  senders.map(({ journey: name, title }, at) => (
    <Fragment key={name}>
      {at > 0 && ", "}
      <Link to={journeyRoute(name)}>{title}</Link>
    </Fragment>
  ));

function TemplateCard({
  workspace,
  template,
  all,
}: {
  workspace: string;
  template: Template;
  all: readonly Template[];
}) {
  const languages = variantsOf(template.name, all).map(({ language }) => languageName(language));
  const { name, subject, savedAt, actor } = template;
  const senders = useSenders(workspace, template);
  return (
    <li className={style.card}>
      <Thumbnail workspace={workspace} template={template} />
      <div className={style.text}>
        <Link to={{ page: "template", name }} className={style.name}>
          {templateTitle(name)}
        </Link>
        <p>{fillWithSamples(subject)}</p>
        {languages.length > 0 && <p>Also in {languages.join(", ")}</p>}
      </div>
      <div className={style.foot}>
        <span>
          {senders.length > 0 ? "Used by " : "Not in use"}
          <TemplateUsage senders={senders} />
        </span>
        <span title={actor && `Saved by ${actor}`}>
          <Time at={savedAt} />
        </span>
      </div>
    </li>
  );
}

export const TemplateGallery = ({
  workspace,
  templates,
  all,
}: {
  workspace: string;
  all: readonly Template[];
  templates: readonly Template[];
}) => (
  <ul className={style.gallery} aria-label="Email templates">
    {templates.map((template) => (
      <TemplateCard key={template.name} workspace={workspace} template={template} all={all} />
    ))}
  </ul>
);
