// Creates a broadcast in four steps. The choices are in the address, so leaving the page to write the email loses nothing.
import { type BroadcastStep, broadcastSteps, navigate, type WorkspaceRoute } from "../../routing";
import { Button, Page } from "../../components";
import { broadcastTitle, humaniseId } from "../../format/states";
import style from "./broadcasts.module.css";
import { ReviewStep } from "./review";
import type { BroadcastChoices } from "./status";
import { AudienceStep, isDateTime, MessagePreview, MessageStep, TimeStep } from "./steps";

type NewBroadcastRoute = Extract<WorkspaceRoute, { page: "new-broadcast" }>;

const formsByStep = { audience: AudienceStep, message: MessageStep, time: TimeStep };

export default function NewBroadcastPage({ place }: { place: NewBroadcastRoute }) {
  const { workspace, audience = "", template = "", topic = "", at = "", local = false } = place;
  const { everyone = false, tag = "", exclude = [], resendOf = "" } = place;
  const content: BroadcastChoices = {
    audience,
    everyone,
    tag,
    exclude,
    resendOf,
    template,
    topic,
    at,
    local: local && at !== "",
  };
  // The first step that is incomplete, or the review.
  const furthest = [
    everyone || tag !== "" || audience !== "",
    template !== "",
    at === "" || isDateTime(at),
    false,
  ].indexOf(false);
  const index = Math.min(furthest, broadcastSteps.indexOf(place.step ?? "audience"));
  const step = broadcastSteps[index] ?? "audience";
  const show = (next: BroadcastStep | undefined) => navigate({ ...place, step: next });
  const back = index > 0 && <Button onClick={() => show(broadcastSteps[index - 1])}>Back</Button>;
  const Form = step === "review" ? undefined : formsByStep[step];
  const title = resendOf === "" ? "New broadcast" : `Resend “${broadcastTitle(resendOf)}”`;
  return (
    <Page title={title} named={title}>
      <div className={style.wizard}>
        <ol className={style.steps} aria-label="Steps">
          {broadcastSteps.map((one, position) => (
            <li key={one}>
              <button
                type="button"
                aria-current={one === step ? "step" : undefined}
                data-reached={position <= index}
                disabled={position > furthest}
                onClick={() => show(one)}
              >
                {position + 1}. {humaniseId(one)}
              </button>
            </li>
          ))}
        </ol>
        {Form ? (
          <>
            <Form
              workspace={workspace}
              content={content}
              choose={(choices) => navigate({ ...place, step, ...choices }, true)}
            />
            <div className={style.buttons}>
              {back}
              <Button look="primary" disabled={index >= furthest} onClick={() => show(broadcastSteps[index + 1])}>
                Next
              </Button>
            </div>
            {step === "message" && template !== "" && <MessagePreview workspace={workspace} content={content} />}
          </>
        ) : (
          <ReviewStep key={JSON.stringify([workspace, content])} workspace={workspace} choices={content} back={back} />
        )}
      </div>
    </Page>
  );
}
