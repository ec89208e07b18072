// The signal types and fields that the builder knows, from the catalogue and from connected applications.
import { call } from "../../api";
import { customerFields } from "../../api/customers/customer-fields";
import { type Integration, Integrations } from "../../api/integrations/integrations";
import {
  type ListSignalTypesResponse,
  SignalCatalogue,
  type SignalField,
  type SignalType,
  fieldExpression,
  itemFieldsOf,
} from "../../api/signals/catalogue";
import type { FieldsBySignal, ReceivedField } from "./signal-data/received";
import type { PropertiesBySignal } from "./variable-signals";

export interface KnownSignals {
  properties: PropertiesBySignal;
  fieldsBySignal: FieldsBySignal;
  /** The example of each signal field and attribute, if it has one, by its expression. */
  examples: [string, string[]][];
}

const toReceivedField = (signal: SignalType, { path, kind, example }: SignalField): ReceivedField => ({
  path,
  kind,
  example,
  items: kind === "list" ? itemFieldsOf(signal, path) : undefined,
});

export function toKnownSignals(
  catalogue?: ListSignalTypesResponse,
  integrations?: readonly Integration[],
): KnownSignals {
  const types = (catalogue?.types ?? []).map(({ type, data }) => {
    const fields = data.map(({ path, example }) => ({ expression: fieldExpression("signal.data", path), example }));
    return [type, fields] as const;
  });
  const all = [...customerFields(catalogue), ...types.flatMap(([, fields]) => fields)];
  const properties = new Map(types.map(([type, fields]) => [type, fields.map(({ expression }) => expression)]));
  const fieldsBySignal = new Map<string, ReceivedField[]>(
    catalogue?.types.map((signal) => [signal.type, signal.data.map((field) => toReceivedField(signal, field))]),
  );

  // An integration's signals are offered before the first one arrives.
  for (const { incoming, preset } of integrations ?? []) {
    for (const { type, fields } of incoming && preset ? preset.signals : []) {
      const declared = fields.map((field) => fieldExpression("signal.data", field));
      properties.set(type, [...new Set([...declared, ...(properties.get(type) ?? [])])]);
      if (!fieldsBySignal.get(type)?.length)
        fieldsBySignal.set(
          type,
          fields.map((path) => ({ path, kind: "", example: "" })),
        );
    }
  }

  return {
    properties,
    fieldsBySignal,
    examples: all.map(({ expression, example }) => [expression, example === "" ? [] : [example]]),
  };
}

/** Asks the server instead of the cache. As in the builder, a part that cannot be read is empty. */
export async function loadKnownSignals(workspace: string): Promise<KnownSignals> {
  const [catalogue, connected] = await Promise.all([
    call(SignalCatalogue.method.listTypes, { workspace }).catch(() => undefined),
    call(Integrations.method.list, { workspace }).catch(() => undefined),
  ]);
  return toKnownSignals(catalogue, connected?.integrations);
}
