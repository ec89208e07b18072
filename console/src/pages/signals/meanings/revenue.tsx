// Whose purchases count as revenue, and in which currency customers' spending is added up.
import { clusterFeatureLevel } from "../../../api/access/session";
import { type ListMeaningsResponse, saveMeanings, useMeanings, usePurchaseChoice } from "../../../api/signals/meanings";
import { ErrorBox, MutedText, Panel, SelectField, useWrite } from "../../../components";
import { RequiredSelect } from "../../../components/required-select";
import { useCan } from "../../../routing";
import style from "../signals.module.css";

/** The level from which the workspace has a main currency. */
const LEDGER_FEATURE_LEVEL = 13;

const lowerFirst = (text: string) => text.charAt(0).toLowerCase() + text.slice(1);

function MainCurrencySelect({ workspace, listed }: { workspace: string; listed: ListMeaningsResponse }) {
  const { mainCurrency, mainCurrencyChosen } = listed;
  const save = useWrite((currency: string) => saveMeanings(workspace, { currency }));
  const chosen = mainCurrencyChosen ? mainCurrency : "";
  const codes = [...new Set([...Intl.supportedValuesOf("currency"), chosen])].filter((code) => code !== "");
  return (
    <div>
      <SelectField
        label="Main currency"
        hint="A customer’s total spent and average order count only this currency. Revenue shows each currency apart."
        value={chosen}
        disabled={!useCan("signals.define")}
        onChange={({ target }) => save.run(target.value)}
      >
        <option value="">That of most orders{!mainCurrencyChosen && mainCurrency && ` (${mainCurrency})`}</option>
        {codes.map((code) => (
          <option key={code}>{code}</option>
        ))}
      </SelectField>
      {save.error && <ErrorBox error={save.error} />}
    </div>
  );
}

export function RevenuePanel({ workspace }: { workspace: string }) {
  const listed = useMeanings(workspace).data;
  const { select, error } = usePurchaseChoice(workspace);
  const maySave = useCan("signals.define");
  if (!listed || select.options.length === 0) return null;

  const hasSeveral = select.options.length > 1;
  return (
    <Panel title="Revenue">
      <div className={style.meanings}>
        <p>
          {hasSeveral && "Several applications report purchases. Only one counts, so that no sale is added twice. "}
          {listed.purchase
            ? `Revenue is counted when a customer ${lowerFirst(listed.purchase.sentence)}.`
            : "No revenue is counted yet."}
        </p>
        <div className={style.pairs}>
          {hasSeveral && maySave && <RequiredSelect {...select} hint={undefined} />}
          {clusterFeatureLevel() >= LEDGER_FEATURE_LEVEL && (
            <MainCurrencySelect workspace={workspace} listed={listed} />
          )}
        </div>
        {error && <ErrorBox error={error} />}
        {maySave && (
          <MutedText>A change counts all past orders again. It starts no journey and sends nothing.</MutedText>
        )}
      </div>
    </Panel>
  );
}
