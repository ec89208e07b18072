// The list of problems, and the banners below the toolbar.
import { Link, useRoute } from "../../routing";
import { nudgeOrigin } from "../../routing/nudge-origin";
import { type Journey, humaniseId } from "../../document";
import { Button, IconButton, Tag, useDeveloperMode } from "../../components";
import { EnrolMembersButton } from "../../enrolment/current-members";
import { pluralise } from "../../format/numbers";
import style from "./builder.module.css";
import type { Edit } from "./edits";
import { InlineCode } from "../../components/inline-code";
import { type BlockTarget, addEmail } from "./blocks";
import type { Publication } from "./use-publication";
import type { LocatedProblem, ProblemsState } from "./use-problems";

export function PublishedNotice({ publication, close }: { publication: Publication; close: () => void }) {
  const { response, audienceToEnrol } = publication;
  const { journey, version, live, lagging, unchanged, rollout } = response;
  const map = nudgeOrigin(useRoute().workspace, journey);
  return (
    <div className={style.published} role="status">
      <Tag tone={live ? "good" : "warn"} icon={live ? "check" : "clock"}>
        {unchanged
          ? `Version ${version} was already live`
          : live
            ? `Version ${version} is live${rollout ? ` for ${rollout.share}% of new entries` : ""}`
            : `Version ${version} is published; waiting for ${pluralise(lagging.length, "shard")}`}
      </Tag>
      {lagging.slice(0, 3).map(({ shard, why }) => (
        <span key={shard}>
          Shard {shard}: {why}
        </span>
      ))}
      <Link to={{ page: "journey", name: journey }}>View journey</Link>
      {audienceToEnrol !== undefined && <EnrolMembersButton startsOpen journey={journey} audience={audienceToEnrol} />}
      {map && <Link to={map}>Add those who have already stopped</Link>}
      <IconButton small icon="close" label="Dismiss" onClick={close} />
    </div>
  );
}

interface TemplateOfferProps {
  template: string;
  target: BlockTarget;
  act: (edit: Edit) => void;
  close: () => void;
}

/** Shown to somebody who came from a template's page to use it here. */
export function TemplateOffer({ template, target, act, close }: TemplateOfferProps) {
  const stage = target.gap ? undefined : (target.stage ?? target.journey.stages[0]);
  const edit = addEmail(template, target);
  const add = () => {
    close();
    if (edit) act(edit);
  };
  return (
    <div className={style.published} role="status">
      <span>
        Select the {stage ? "stage that should send" : "step after which to send"} <b>{humaniseId(template)}</b>.
      </span>
      <Button small look="primary" onClick={add}>
        {stage ? `Send it in ${stage.title}` : "Add the email"}
      </Button>
      <IconButton small icon="close" label="Dismiss" onClick={close} />
    </div>
  );
}

/** Where a problem is, in the builder's terms. */
export function describeProblemLocation(
  { path, mark, inCode, line }: LocatedProblem,
  journey: Journey | undefined,
  isDeveloper: boolean,
): string {
  if (inCode && isDeveloper) return `Line ${line}`;
  if (inCode && !mark) return "This journey";
  if (!mark) return path[0] === "stages" ? "Canvas" : "Journey settings";
  const title = journey?.stages.find(({ name }) => name === mark.stage)?.title ?? mark.stage;
  return mark.way === undefined ? title : `${title}, transition ${mark.way}`;
}

interface ProblemListProps {
  problems: ProblemsState;
  journey: Journey | undefined;
  show: (problem: LocatedProblem) => void;
}

export function ProblemList({ problems: { list, failed }, journey, show }: ProblemListProps) {
  const isDeveloper = useDeveloperMode();
  return (
    <section className={style.problems} aria-label="Problems">
      {failed !== undefined && (
        <p>{failed}. You can keep editing; the journey is checked again after your next change.</p>
      )}
      {list.length === 0 && failed === undefined && <p>No problems.</p>}
      <ul>
        {list.map((problem) => (
          <li key={problem.key}>
            <button type="button" onClick={() => show(problem)}>
              <Tag tone={problem.warning ? "warn" : "bad"} icon="warning">
                {describeProblemLocation(problem, journey, isDeveloper)}
              </Tag>
              <span>
                <InlineCode>{problem.message}</InlineCode>
                {problem.help !== "" && (
                  <small>
                    <InlineCode>{problem.help}</InlineCode>
                  </small>
                )}
              </span>
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}
