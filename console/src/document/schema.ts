/** Looks up keys in the JSON Schema of the journey language. */
import schema from "./journey.schema.json";
import type { Path } from "./nodes";

export interface Schema {
  $ref?: string;
  description?: string;
  pattern?: string;
  type?: string | string[];
  properties?: Record<string, Schema>;
  items?: Schema;
  anyOf?: Schema[];
  additionalProperties?: Schema | boolean;
}

const rootSchema = schema as unknown as Schema & { $defs: Record<string, Schema> };

/** Flattens a schema into its alternatives, resolving references and replacing arrays with their item schemas. */
function alternativesOf(of: Schema): Schema[] {
  if (of.$ref) {
    const target = rootSchema.$defs[of.$ref.replace("#/$defs/", "")];
    return target ? alternativesOf(target) : [];
  }
  if (of.anyOf) return of.anyOf.flatMap(alternativesOf);
  return of.items ? alternativesOf(of.items) : [of];
}

const childSchemas = (schemas: Schema[], key: string): Schema[] =>
  schemas.flatMap((s) => {
    const own =
      s.properties?.[key] ?? (typeof s.additionalProperties === "object" ? s.additionalProperties : undefined);
    return own ? alternativesOf(own) : [];
  });

export const descriptionOf = (of: Schema): string | undefined =>
  of.description ?? (of.$ref ? rootSchema.$defs[of.$ref.replace("#/$defs/", "")]?.description : undefined);

/** The schemas that a value at this path may match; none if the language has no such key. List indexes are ignored. */
export const schemasAt = (path: Path): Schema[] =>
  path.filter((step) => typeof step === "string").reduce(childSchemas, alternativesOf(rootSchema));
