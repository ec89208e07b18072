// A form's settings as the dialog edits them.
import { create } from "@bufbuild/protobuf";
import { type Hook, type PublicForm, PublicFormSchema } from "../../../api/integrations/hooks";
import { humaniseId } from "../../../format/states";

/** Whether a form subscribes people, on confirmation or at once. */
export const subscribes = (form: PublicForm | undefined) => !!form?.singleOptIn || form?.confirmation !== undefined;

export const formTitle = ({ name, form }: Hook) => form?.title || humaniseId(name);

export const newFormSettings = () =>
  create(PublicFormSchema, {
    fields: ["first_name"],
    hosted: true,
    confirmation: {},
    trap: true,
    perDay: 1_000,
    removeAfterDays: 30,
  });

export interface SettingsProps {
  form: PublicForm;
  update: (changes: Partial<PublicForm>) => void;
}

/** A field besides the email address. */
export interface FormField {
  name: string;
  label: string;
}

export const fieldsOf = ({ fields, labels }: PublicForm): FormField[] =>
  fields.map((name) => ({ name, label: new Map(Object.entries(labels)).get(name) ?? humaniseId(name) }));

/** The settings to save. Blank rows and default labels are left out. */
export function withFields(form: PublicForm, rows: readonly FormField[]): PublicForm {
  const fields = rows.filter(({ name }) => name !== "");
  const labelled = [{ name: "email", label: form.labels["email"] ?? "" }, ...fields].filter(
    ({ name, label }) => label.trim() !== "" && label.trim() !== humaniseId(name),
  );
  return {
    ...form,
    fields: fields.map(({ name }) => name),
    labels: Object.fromEntries(labelled.map(({ name, label }) => [name, label.trim()])),
  };
}
