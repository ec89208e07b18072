// Creates a broadcast in four steps, from nothing or from a draft.
import { useState } from "react";
import { type BroadcastStep, broadcastSteps, Link, navigate } from "../../routing";
import { useRead } from "../../api";
import { Audiences, type BroadcastDraft } from "../../api/audiences/audiences";
import { useContactPolicy, useTopics } from "../../api/messaging/topics";
import { Button, buttonClass, EmptyState, Icon, MutedText, Page, ReadResult, Tag } from "../../components";
import { EmailEditor } from "../../email";
import { EditorWindow } from "../../email/editor-window";
import { LeaveGuard } from "../../components/unsaved-changes";
import { useBroadcastTitles } from "../../api/audiences/broadcast-titles";
import { humaniseId } from "../../format/states";
import style from "./broadcasts.module.css";
import { type BroadcastChoices, inlineEmailSubject, isCompleteSubjectTest } from "./choices";
import { DraftActions, SaveAsDraftButton } from "./drafts";
import { InlineEmailActions, MessagePreview, MessageStep } from "./message";
import { ReviewStep } from "./review";
import { AudienceStep, hasCompleteTimes, TimeStep } from "./steps";
import { SubjectFields } from "./subject-test-fields";
import { subjectsOf } from "./subjects";
import { loadEdits, type NewBroadcastRoute, storeEdits, useBroadcastComposer } from "./use-composition";

const formsByStep = { audience: AudienceStep, message: MessageStep, time: TimeStep };

/** The position of the first step that is incomplete, or else of the review. */
function furthestStep(content: BroadcastChoices, needsTopic: boolean): number {
  const { everyone, tag, audience, topic, noTopic, template, subjectTest } = content;
  const hasTopic = !needsTopic || topic !== "" || noTopic;
  const hasRecipients = (everyone || tag !== "" || audience !== "") && hasTopic;
  const hasEmail = template !== "" || inlineEmailSubject(content) !== "";
  const hasTime = hasCompleteTimes(content) && (!subjectTest || isCompleteSubjectTest(subjectTest));
  return [hasRecipients, hasEmail, hasTime, false].indexOf(false);
}

function usePageTitle({ workspace, draft, resendOf }: NewBroadcastRoute): string {
  const broadcastTitle = useBroadcastTitles(workspace);
  if (draft !== undefined) return broadcastTitle(draft);
  return resendOf ? `Resend “${broadcastTitle(resendOf)}”` : "New broadcast";
}

interface StepListProps {
  current: number;
  furthest: number;
  show: (step: BroadcastStep) => void;
}

const StepList = ({ current, furthest, show }: StepListProps) => (
  <ol className={style.steps} aria-label="Steps">
    {broadcastSteps.map((step, position) => (
      <li key={step}>
        <button
          type="button"
          aria-current={position === current ? "step" : undefined}
          data-reached={position <= current}
          disabled={position > furthest}
          onClick={() => show(step)}
        >
          {position + 1}. {humaniseId(step)}
        </button>
      </li>
    ))}
  </ol>
);

function Composer({ place, saved }: { place: NewBroadcastRoute; saved: BroadcastDraft | undefined }) {
  const { workspace, draft } = place;
  const title = usePageTitle(place);
  const composition = useBroadcastComposer(place, saved);
  const { content } = composition;
  const [leftoverEmail] = useState(draft === undefined && !place.resendOf ? content.email : "");

  const topics = useTopics(workspace);
  const furthest = furthestStep(content, topics.length > 0);
  const index = Math.min(furthest, broadcastSteps.indexOf(place.step ?? "audience"));
  const step = broadcastSteps[index] ?? "audience";
  const show = (next: BroadcastStep | undefined) => navigate({ ...place, step: next });
  const choose = (choices: Partial<BroadcastChoices>) => composition.choose(choices, step);

  const back = index > 0 && <Button onClick={() => show(broadcastSteps[index - 1])}>Back</Button>;
  const next = (
    <Button look="primary" disabled={index >= furthest} onClick={() => show(broadcastSteps[index + 1])}>
      Next
    </Button>
  );
  const draftActions =
    draft === undefined ? (
      <SaveAsDraftButton workspace={workspace} step={step} composition={composition} />
    ) : (
      <DraftActions workspace={workspace} name={draft} composition={composition} />
    );
  const steps = <StepList current={index} furthest={furthest} show={show} />;
  const guard = (
    <LeaveGuard
      isUnsaved={() => composition.hasUnsavedEmail}
      staysOpen={(to) =>
        to.page === "new-broadcast" &&
        to.workspace === workspace &&
        to.draft === draft &&
        to.resendOf === place.resendOf
      }
      forget={composition.discardEdits}
    />
  );

  if (step === "message" && content.email !== "") {
    const isLeftOver = content.email === leftoverEmail;
    return (
      <EditorWindow
        title={title}
        named={title}
        back={
          <Link to={{ page: "broadcasts" }} className={buttonClass({ look: "quiet" })}>
            <Icon name="back" /> Broadcasts
          </Link>
        }
        status={index >= furthest && "The email needs a subject."}
        actions={
          <>
            {steps}
            <InlineEmailActions workspace={workspace} content={content} choose={choose} />
            {draftActions}
            {next}
          </>
        }
      >
        {isLeftOver && <MutedText>You started this email earlier in this tab. To start again, discard it.</MutedText>}
        <EmailEditor
          messageClass="broadcast"
          webVersionLink={content.webVersion}
          workspace={workspace}
          value={content.email}
          onChange={(email) => choose({ email })}
          subjectField={
            subjectsOf(content).length > 0 ? <SubjectFields content={content} choose={choose} /> : undefined
          }
        />
        {guard}
      </EditorWindow>
    );
  }

  const Form = step === "review" ? undefined : formsByStep[step];
  return (
    <Page
      title={title}
      named={title}
      beside={draft !== undefined && <Tag tone="quiet">Draft</Tag>}
      actions={draftActions}
    >
      <div className={step === "review" ? style.stack : style.wizard}>
        {steps}
        {Form ? (
          <>
            <Form workspace={workspace} content={content} choose={choose} />
            <div className={style.buttons}>
              {back}
              {next}
            </div>
            {step === "message" && content.template !== "" && (
              <MessagePreview workspace={workspace} content={content} />
            )}
          </>
        ) : (
          <ReviewStep
            key={JSON.stringify({ ...content, oncePerAddress: undefined, perCustomer: undefined, title: undefined })}
            workspace={workspace}
            draft={draft}
            revision={composition.revision}
            content={content}
            choose={choose}
            back={back}
            onSent={() => storeEdits(place, undefined)}
          />
        )}
      </div>
      {guard}
    </Page>
  );
}

export default function NewBroadcastPage({ place }: { place: NewBroadcastRoute }) {
  const { workspace, draft, resendOf } = place;
  const title = usePageTitle(place);
  const options = { every: false, when: draft !== undefined } as const;
  const read = useRead(Audiences.method.listBroadcastDrafts, { workspace, name: draft }, options);
  const saved = read.data?.drafts.find(({ name }) => name === draft);

  // The topics decide which step opens.
  const policy = useContactPolicy(workspace);
  if (!policy.data) {
    return (
      <Page title={title} named={title}>
        <ReadResult read={policy}>{() => null}</ReadResult>
      </Page>
    );
  }

  if (draft === undefined || saved || (read.data && loadEdits(place))) {
    return <Composer key={[workspace, draft, resendOf].join()} place={place} saved={saved} />;
  }
  return (
    <Page title={title} named={title}>
      <ReadResult read={read}>
        {() => (
          <EmptyState
            title="This draft has been sent or deleted"
            action={<Link to={{ page: "broadcasts" }}>View all broadcasts</Link>}
          >
            A draft that is sent or scheduled becomes the broadcast with the same name.
          </EmptyState>
        )}
      </ReadResult>
    </Page>
  );
}
