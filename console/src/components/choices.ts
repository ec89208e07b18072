// Searches the choices of the picker for signals and fields.

export interface Choice {
  value: string;
  title: string;
  /** Shown in the input in place of the title, which may need its group there. */
  label?: string;
  /** An example or a remark, shown after the title. */
  detail?: string;
  group?: string;
  /** Another choice usually says it better, so this one is listed only if a search finds nothing else. */
  isRare?: boolean;
  /** The choice stands for the text as it was typed. */
  isTyped?: true;
}

export interface ChoiceRules {
  /** The value of a typed name, such as `customer.plan` for "plan". Without it, only a listed choice is accepted. */
  toValue?: (typed: string) => string;
}

const fold = (text: string) => text.normalize("NFKD").replaceAll(/\p{M}/gu, "").toLowerCase();

export const findExactChoice = (choices: readonly Choice[], value: string) =>
  choices.find((choice) => choice.value === value);

const withoutRare = (choices: readonly Choice[], kept?: Choice) =>
  choices.every(({ isRare }) => isRare) ? choices : choices.filter((choice) => !choice.isRare || choice === kept);

/** The choice that the text names in full: by its value or, if no other has the same, by its title. */
function findNamedChoice(choices: readonly Choice[], typed: string, { toValue }: ChoiceRules): Choice | undefined {
  const titled = withoutRare(
    choices.filter(({ title, label = title }) => [title, label].map(fold).includes(fold(typed))),
  );
  return findExactChoice(choices, toValue?.(typed) ?? typed) ?? (titled.length === 1 ? titled[0] : undefined);
}

/**
 * The choices that contain every typed word, group by group, followed by the text itself if it can be a new name.
 * `certain` is the choice that the text must mean. There is none if the text may be only the start of a search.
 */
export function searchChoices(choices: readonly Choice[], typed: string, rules: ChoiceRules) {
  const words = fold(typed).split(/\s+/).filter(Boolean);
  const named = typed === "" ? undefined : findNamedChoice(choices, typed, rules);
  const matches = choices.filter((choice) => {
    const text = fold([choice.label ?? choice.title, choice.group, choice.value].join(" "));
    return choice === named || words.every((word) => text.includes(word));
  });
  const found = [...Map.groupBy(withoutRare(matches, named), ({ group }) => group).values()].flat();
  if (typed === "" || named || !rules.toValue) return { found, certain: named };

  const own: Choice = { value: rules.toValue(typed), title: `Use “${typed}”`, group: "Not listed", isTyped: true };
  const isFullName = found.length === 0 || /\w[.([]\S/.test(typed);
  return { found: [...found, own], certain: isFullName ? own : undefined };
}
