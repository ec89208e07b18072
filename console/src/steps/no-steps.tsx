// Says why a journey cannot be drawn as steps.
import { Button, EmptyState } from "../components";

export const NoSteps = ({ reason, showStages }: { reason: string; showStages: () => void }) => (
  <EmptyState title="This journey cannot be shown as steps" action={<Button onClick={showStages}>Show stages</Button>}>
    {reason}
  </EmptyState>
);
