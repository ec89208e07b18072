// What one signal type means.
import { lazy, Suspense, useState } from "react";
import { Button, ConfirmDialog, MutedText, Notice, Panel } from "../../../components";
import { toSentence } from "../../../format/states";
import type { SignalType } from "../../../api/signals/catalogue";
import {
  type ListMeaningsResponse,
  type MeaningKind,
  saveMeanings,
  type SignalMeaning,
  useMeanings,
} from "../../../api/signals/meanings";
import style from "../signals.module.css";
import type { MeaningExpressions } from "./choices";

const MeaningDialog = lazy(() => import("./dialog"));

const kindOf = ({ kinds }: ListMeaningsResponse, { meaning }: SignalMeaning) =>
  kinds.find(({ name }) => name === meaning);

/** The titles of a type's meanings, such as "Order placed". */
export const meaningTitles = (listed: ListMeaningsResponse | undefined, type: string): string[] =>
  listed?.meanings.filter((one) => one.type === type).map((one) => kindOf(listed, one)?.title ?? one.meaning) ?? [];

function describeMeaning(kind: MeaningKind | undefined, { fields, condition, test }: SignalMeaning): string {
  const titles = (kind?.fields ?? []).filter(({ name }) => name in fields).map(({ title }) => title);
  return [
    titles.length > 0 && `Provides: ${titles.join(", ")}.`,
    condition && "Only some of these signals count.",
    test && "Test events earn no revenue.",
  ]
    .filter(Boolean)
    .join(" ");
}

type OpenDialog = { action: "add" } | { action: "edit" | "remove"; meaning: SignalMeaning };

interface MeaningPanelProps {
  workspace: string;
  type: SignalType;
  title: string;
}

export function MeaningPanel({ workspace, type, title }: MeaningPanelProps) {
  const listed = useMeanings(workspace).data;
  const [dialog, setDialog] = useState<OpenDialog>();
  const [warnings, setWarnings] = useState<string[]>([]);
  if (!listed) return null;

  const meanings = listed.meanings.filter((one) => one.type === type.type);
  const isEditable = meanings.length === 0 || listed.ownTypes.includes(type.type);
  const application = listed.sources.find(({ name }) => name === meanings[0]?.source)?.title;
  const isReceived = type.lastSeen !== undefined;

  const changed = dialog && "meaning" in dialog ? dialog.meaning : undefined;
  const others = meanings.filter(({ meaning }) => meaning !== changed?.meaning);
  const close = () => setDialog(undefined);
  const save = async (added: MeaningExpressions[]) => {
    const all = [...others, ...added.map((one) => ({ ...one, type: type.type }))];
    const saved = await saveMeanings(workspace, { types: [type.type], meanings: all });
    setWarnings(saved.warnings);
  };

  const addButton = (
    <Button small needs="signals.define" onClick={() => setDialog({ action: "add" })}>
      {meanings.length === 0 ? "Choose a meaning…" : "Add another…"}
    </Button>
  );
  return (
    <Panel title="Meaning" beside={isEditable ? isReceived && addButton : <MutedText>Set by {application}</MutedText>}>
      <div className={style.meanings}>
        {meanings.length === 0 && (
          <MutedText>
            If this signal is an order, a payment or a booking, say so once. Revenue, ready journeys and goals will then
            use it.{!isReceived && " Send one first, so that you can choose from its fields."}
          </MutedText>
        )}
        {meanings.map((meaning) => (
          <div key={meaning.meaning} className={style.meaning}>
            <div>
              <b>{kindOf(listed, meaning)?.title}</b>
              <MutedText>{describeMeaning(kindOf(listed, meaning), meaning)}</MutedText>
            </div>
            {isEditable && (
              <>
                <Button small needs="signals.define" onClick={() => setDialog({ action: "edit", meaning })}>
                  Change…
                </Button>
                <Button small needs="signals.define" onClick={() => setDialog({ action: "remove", meaning })}>
                  Remove…
                </Button>
              </>
            )}
          </div>
        ))}
        {warnings.map((warning) => (
          <Notice key={warning} tone="warn">
            {toSentence(warning)}
          </Notice>
        ))}
      </div>
      {dialog?.action === "remove" && (
        <ConfirmDialog
          title="Remove this meaning?"
          verb="Remove meaning"
          close={close}
          act={() => save([])}
          done="Meaning removed"
        >
          <p>Existing journeys and goals keep their rules. If the meaning affects revenue, that is counted again.</p>
        </ConfirmDialog>
      )}
      {dialog && dialog.action !== "remove" && (
        <Suspense>
          <MeaningDialog
            title={title}
            type={type}
            kinds={listed.kinds.filter(({ name }) => others.every(({ meaning }) => meaning !== name))}
            saved={changed}
            save={(meaning) => save([meaning])}
            close={close}
          />
        </Suspense>
      )}
    </Panel>
  );
}
