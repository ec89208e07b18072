// Rewords the server's warnings whose advice is for someone who edits the file.
import type { Journey, Path } from "../../document";

interface ProblemText {
  message: string;
  help: string;
  /** Where the builder shows it, if the server names only a line. */
  path?: Path;
}

const OWN_TRIGGER_PATTERN = /^`happened\(.+\)` includes the signal that triggers this rule/;
const UNTRACKED_PATTERN = /^(opens|clicks) are not tracked, so no new email counts as (opened|clicked)$/;

/** These warnings have no code. One that is not recognised stays as the server wrote it. */
export function rewordProblem(message: string, path: Path, journey: Journey): ProblemText | undefined {
  if (path[0] === "entry" && OWN_TRIGGER_PATTERN.test(message)) {
    return {
      message: "The signal that starts the journey has always happened by then, so this cannot find the first time.",
      help: "Choose “did not happen before” in the condition, or “This is their first order”.",
    };
  }

  const [, noun, participle] = UNTRACKED_PATTERN.exec(message) ?? [];
  if (noun === undefined) return undefined;

  const rules = [...journey.stages.flatMap(({ ways }) => ways), ...journey.entry, ...journey.exit];
  const rule = rules.find(({ text }) => text.includes(`email.${participle}`) || text.includes(`${participle}__`));
  return {
    message: `Tracking is off, so no new email counts as ${participle}.`,
    help: `Turn on tracking of ${noun} under Settings → Messaging.`,
    ...(rule && { path: rule.path }),
  };
}
