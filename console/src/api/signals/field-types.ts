// Looks up the types of a condition's fields in the signal catalogue.
import { type FieldType, typeOfSample } from "../../document/field-types";
import { type ListSignalTypesResponse, fieldExpression } from "./catalogue";

/** A property is looked up in `signals`, or else in all types. It has no type if they disagree. */
export const fieldTypes =
  (catalogue: ListSignalTypesResponse | undefined, { lenient = false } = {}) =>
  (field: string, signals: readonly string[] = []): FieldType | undefined => {
    const { identifiers = [], attributes = [], types = [] } = catalogue ?? {};
    const properties = types.flatMap(({ type, data }) => (signals.length === 0 || signals.includes(type) ? data : []));
    const samples = [
      ...[...identifiers, ...attributes].filter(({ path }) => fieldExpression("customer", path) === field),
      ...properties.filter(({ path }) => fieldExpression("signal.data", path) === field),
    ];
    const [first, ...others] = new Set(samples.flatMap((sample) => typeOfSample(sample, lenient) ?? []));
    return field === "customer.id" ? "text" : others.length === 0 ? first : undefined;
  };
