// Asks what a purchase is, if applications or goals disagree. No revenue is counted until someone answers.
import type { ReactNode } from "react";
import { useCan } from "../api/access/can";
import { useMeanings, usePurchaseChoice } from "../api/signals/meanings";
import { ErrorBox, MutedText, Panel } from "../components";
import { RequiredSelect } from "../components/required-select";
import style from "./revenue.module.css";

interface PurchaseQuestionProps {
  workspace: string;
  /** Shown if there is nothing to ask. */
  otherwise?: ReactNode;
}

export default function PurchaseQuestion({ workspace, otherwise }: PurchaseQuestionProps) {
  const isUndecided = useMeanings(workspace).data?.purchaseUndecided;
  const { select, error, isLoaded } = usePurchaseChoice(workspace);
  const mayAnswer = useCan("signals.define");
  if (!isUndecided) return isLoaded && otherwise;

  return (
    <Panel title="What counts as a purchase?">
      <div className={style.question}>
        <p>Your goals or applications report purchases in different ways, so no revenue is counted yet.</p>
        {mayAnswer ? (
          <RequiredSelect {...select} hint="Past orders are counted too. You can change this later under Signals." />
        ) : (
          <MutedText>Ask someone who may define signals to choose one.</MutedText>
        )}
        {error && <ErrorBox error={error} />}
      </div>
    </Panel>
  );
}
