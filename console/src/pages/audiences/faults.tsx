// Points out where a saved audience selects other customers than it seems to, and offers the correction.
import { callWrite, refreshAll } from "../../api";
import { Audiences, type GetAudienceResponse } from "../../api/audiences/audiences";
import { Button, ErrorBox, Notice, useWrite } from "../../components";
import { OperationError, clientSideError } from "../../format/api-error";
import { currentUserName } from "../../format/me";
import { previewErrors } from "./preview";

export function AudienceFaults({ workspace, saved }: { workspace: string; saved: GetAudienceResponse }) {
  const { audience, faults, correctedText: text } = saved;
  const correct = useWrite(async () => {
    const request = { workspace, text, actor: currentUserName(), expectedRevision: audience?.revision };
    const response = await callWrite(Audiences.method.put, request);
    if (!response.audience)
      throw new OperationError(clientSideError("The definition has errors", previewErrors(response).join(" ")));
    await refreshAll();
  });
  if (faults.length === 0) return null;

  return (
    <>
      <Notice tone="warn">
        {faults.map(({ problem, remedy }) => (
          <p key={problem}>
            {problem} {text === "" && remedy}
          </p>
        ))}
        {text !== "" && (
          <Button small needs="journeys.publish" disabled={correct.busy} onClick={() => void correct.run()}>
            Correct the audience
          </Button>
        )}
      </Notice>
      {correct.error && <ErrorBox error={correct.error} />}
    </>
  );
}
