// Shows the fields of a subject by name, as in "Your trial ends on [trial end]", so that it can be edited without Liquid.

const FIELD_PATTERN = /\{\{-?\s*([A-Za-z_][\w.]*).*?\}\}/g;

export interface NamedSubject {
  shown: string;
  /** Puts the fields back into an edited subject, each as it was written. */
  restore: (edited: string) => string;
}

/** `sources` has the field behind each name. Passing the same map again keeps the names stable. */
export function nameSubjectFields(subject: string, sources = new Map<string, string>()): NamedSubject {
  const shown = subject.replaceAll(FIELD_PATTERN, (source, field: string) => {
    const words =
      field === "execution.url"
        ? "link to the customer"
        : field.replace(/^.*\.(?:trigger_+)?/, "").replaceAll(/_+/g, " ");
    // The same field may appear with different formats, and the subject's own text may contain brackets.
    const isFree = (name: string) => (sources.get(name) ?? source) === source && !subject.includes(name);
    let name = `[${words}]`;
    for (let count = 2; !isFree(name); count += 1) name = `[${words} ${count}]`;
    sources.set(name, source);
    return name;
  });
  return { shown, restore: (edited) => edited.replaceAll(/\[[^[\]]*\]/g, (name) => sources.get(name) ?? name) };
}
