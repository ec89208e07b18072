// An audience's definition as a form. It edits the YAML in place, so comments stay.
import { useId, useMemo, useState } from "react";
import { Journeys, useRead } from "../../api";
import { hasPurchaseValues } from "../../api/access/session";
import { Audiences } from "../../api/audiences/audiences";
import { fieldExpression, useCatalogue } from "../../api/signals/catalogue";
import { customerFields } from "../../api/customers/customer-fields";
import { onlyTypes, useSignalChoices } from "../../api/signals/signal-choices";
import { useTagSuggestions } from "../../api/customers/tags";
import { useTopics } from "../../api/messaging/topics";
import { fieldTypes } from "../../api/signals/field-types";
import { useVocabulary } from "../../api/signals/wording";
import { Templates } from "../../api/messaging/templates";
import { Button, MoreOptions, Panel, SelectField, TextField, useDeveloperMode } from "../../components";
import { DurationInput, CommittingInput } from "../../components/conditions/controls";
import { ConditionRows } from "../../components/conditions/rows";
import type { ConditionVocabulary } from "../../components/conditions/vocabulary";
import { useBroadcastTitles } from "../../api/audiences/broadcast-titles";
import { TimeZoneField } from "../../components/time-zone-field";
import { type ValueMap, applyChanges, setAtPath, textOf, removeKey } from "../../document";
import { emailFilter } from "../../document/condition";
import { firstUnusedId, isDerivedId, slugify } from "../../document/ids";
import { FilteredLinkSelect } from "../../email/link-select";
import { journeyTitle, humaniseId } from "../../format/states";
import { ProductField } from "../../revenue/product-field";
import style from "./audiences.module.css";

/** The broadcasts, templates and journeys whose emails a condition can ask about. */
function useEmails(workspace: string): ConditionVocabulary["emails"] {
  const once = { every: false } as const;
  const broadcastTitle = useBroadcastTitles(workspace);
  const broadcasts = useRead(Audiences.method.listBroadcasts, { workspace }, once).data?.broadcasts ?? [];
  const templates = useRead(Templates.method.list, { workspace }, once).data?.templates ?? [];
  const journeys = useRead(Journeys.method.list, { workspace }, once).data?.journeys ?? [];
  return [
    ...broadcasts.map(
      ({ journey }) => [emailFilter("journey", journey), journeyTitle({ name: journey }, broadcastTitle)] as const,
    ),
    // Layouts have no subject, and an email names its template without the language.
    ...templates
      .filter(({ name, subject }) => subject !== "" && !name.includes("."))
      .map(({ name }) => [emailFilter("template", name), `Template “${humaniseId(name)}”`] as const),
    ...journeys.map((one) => [emailFilter("journey", one.name), `Any email from “${journeyTitle(one)}”`] as const),
  ];
}

function useFieldsAndSignals(workspace: string) {
  const catalogue = useCatalogue(workspace).data;
  const signals = useSignalChoices(workspace);
  return useMemo(() => {
    const attributes = customerFields(catalogue);
    const types = (catalogue?.types ?? []).map(({ type, data }) => ({
      type,
      fields: data.map(({ path, example }) => ({ expression: fieldExpression("signal.data", path), example })),
    }));
    const all = [...attributes, ...types.flatMap(({ fields }) => fields)];
    return {
      typeOf: fieldTypes(catalogue, { lenient: true }),
      fields: attributes.map(({ expression }) => expression),
      signals: onlyTypes(signals),
      properties: new Map(types.map(({ type, fields }) => [type, fields.map(({ expression }) => expression)])),
      values: new Map(all.map(({ expression, example }) => [expression, example === "" ? [] : [example]])),
    };
  }, [catalogue, signals]);
}

const setOrRemoveKey = (text: string, key: string, value: string | undefined) =>
  applyChanges(text, value === undefined ? removeKey(text, [key]) : setAtPath(text, [key], value));

interface AudienceFormProps {
  workspace: string;
  values: ValueMap;
  /** The IDs of other audiences; undefined once this one is saved and its ID is fixed. */
  takenIds: readonly string[] | undefined;
  edit: (change: (text: string) => string) => void;
}

export function AudienceForm({ workspace, values, takenIds, edit }: AudienceFormProps) {
  const isDeveloper = useDeveloperMode();
  const id = useId();
  const topics = useTopics(workspace);
  const known: ConditionVocabulary = {
    ...useFieldsAndSignals(workspace),
    isAudience: true,
    isUpgraded: hasPurchaseValues(),
    words: useVocabulary(workspace),
    ProductInput: ProductField,
    emails: useEmails(workspace),
    LinkSelect: FilteredLinkSelect,
    tags: useTagSuggestions(workspace),
    testableTopics: topics,
  };
  const [asExpression, setAsExpression] = useState(false);
  const value = (key: string) => textOf(values[key]);
  const put = (key: string, next: string | undefined) => edit((text) => setOrRemoveKey(text, key, next));
  const includesNew = value("new_customers") === "include";
  const setTitle = (title: string) => {
    const follows = takenIds && (value("title") === "" || isDerivedId(value("audience"), value("title"), "audience"));
    put("title", title);
    if (follows) put("audience", firstUnusedId(slugify(title, "audience"), takenIds));
  };
  return (
    <>
      <Panel>
        <div className={style.pair}>
          <TextField
            label="Name"
            placeholder="Dormant Pro customers"
            hint={isDeveloper && `ID: ${takenIds && value("title") === "" ? "follows the name" : value("audience")}`}
            maxLength={100}
            value={value("title")}
            onChange={({ target }) => setTitle(target.value)}
          />
          <TextField
            label="Description (optional)"
            spellCheck
            value={value("description")}
            onChange={({ target }) => put("description", target.value || undefined)}
          />
        </div>
      </Panel>
      <Panel
        title="Members are customers who match"
        beside={
          isDeveloper && (
            <Button small look="quiet" onClick={() => setAsExpression(!asExpression)}>
              {asExpression ? "Edit as rows" : "Edit as expression"}
            </Button>
          )
        }
      >
        <div className={style.stack}>
          {asExpression && isDeveloper ? (
            <div className={style.line}>
              <CommittingInput
                code
                rows={4}
                aria-label="Expression"
                value={value("when")}
                commit={(when) => put("when", when)}
              />
            </div>
          ) : (
            <ConditionRows
              subject="customer"
              known={known}
              source={value("when")}
              change={(when) => put("when", when)}
            />
          )}
        </div>
      </Panel>
      <MoreOptions needed={false}>
        <Panel>
          <div className={style.pair}>
            <div className={style.setting}>
              <label className={style.label} htmlFor={id}>
                Journeys react after
              </label>
              <div className={style.line}>
                <DurationInput
                  control={{ id, placeholder: "1", "aria-describedby": `${id}-hint` }}
                  label="Journeys react after"
                  initialUnit="m"
                  text={value("settle")}
                  commit={(settle) => put("settle", settle || undefined)}
                />
              </div>
              <p id={`${id}-hint`} className={style.hint}>
                A customer who joins and leaves again within this time doesn’t start a journey. The default is 1 minute.
              </p>
            </div>
            <SelectField
              label="New customers"
              hint={
                includesNew
                  ? "Someone who signed up today matches “did not happen in the last 14 days”."
                  : "“Did not happen in the last 14 days” matches only customers who have been known for that long."
              }
              value={includesNew ? "include" : ""}
              onChange={({ target }) => put("new_customers", target.value || undefined)}
            >
              <option value="">Wait for the whole period</option>
              <option value="include">Include them immediately</option>
            </SelectField>
            <TimeZoneField
              hint="Dates and times in the conditions are in this time zone."
              value={value("time_zone") || "UTC"}
              onChange={({ target }) => put("time_zone", target.value)}
            />
          </div>
        </Panel>
      </MoreOptions>
    </>
  );
}
