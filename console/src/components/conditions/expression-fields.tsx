// The rows for the parts of a condition that `parseCondition` leaves as expressions.
import { parseMembership } from "../../document/condition";
import { parseStatement, printStatement, statementLabels } from "../../document/statements";
import { parseSubscriberCondition } from "../../document/subscriber-tests";
import { conditionClause } from "../../document/wording/conditions";
import { capitalise } from "../../document/wording/vocabulary";
import { useDeveloperMode } from "../developer-mode";
import { CommittingInput, Select } from "./controls";
import { expressionCondition } from "./offers";
import style from "./rows.module.css";
import { SubscriberFields } from "./subscriber-fields";
import type { RowEditorProps } from "./vocabulary";

export function ExpressionFields({ item: source, known, change }: RowEditorProps<string>) {
  const isDeveloper = useDeveloperMode();
  const write = (text: string, join?: boolean) => change(expressionCondition(text), join);

  const statement = parseStatement(source);
  if (statement) {
    return (
      <Select
        aria-label="Operator"
        value={String(statement.negated)}
        options={statementLabels[statement.call].map((label, index) => [String(index > 0), label])}
        choose={(negated) => write(printStatement({ ...statement, negated: negated === "true" }))}
      />
    );
  }

  const test = parseSubscriberCondition(source);
  if (test) return <SubscriberFields test={test} tags={known.tags} topics={known.testableTopics} write={write} />;

  const membership = parseMembership(source);
  if (membership && known.audiences) {
    const setMembership = (member: boolean, audience: string) => write(`${member ? "" : "!"}in_audience(${audience})`);
    return (
      <>
        <Select
          aria-label="Operator"
          value={String(membership.member)}
          options={[
            ["true", "Is in audience"],
            ["false", "Is not in audience"],
          ]}
          choose={(next) => setMembership(next === "true", membership.audience)}
        />
        <Select
          aria-label="Audience"
          value={membership.audience}
          options={known.audiences}
          choose={(audience) => setMembership(membership.member, audience)}
        />
      </>
    );
  }

  if (isDeveloper)
    return (
      <CommittingInput code whole rows={2} aria-label="Expression" value={source} commit={(text) => write(text)} />
    );
  return (
    <p className={style.note}>
      {capitalise(conditionClause(source, { vocabulary: known.words }))}. To change it, turn on Developer mode.
    </p>
  );
}
