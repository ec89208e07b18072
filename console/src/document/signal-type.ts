/** Validates signal types without loading the schema, which has the same pattern. */

export const SIGNAL_TYPE_PATTERN = /^[A-Za-z0-9_.-]{1,128}$/;

const isSignalType = (text: string) => SIGNAL_TYPE_PATTERN.test(text);

export function validateSignalType(type: string): string | undefined {
  if (type === "" || isSignalType(type)) return undefined;
  const dotted = type.replace(/\s+/g, ".");
  if (isSignalType(dotted))
    return `A signal name cannot contain spaces. Enter it as your app sends it, such as ${dotted}.`;
  return "A signal name has up to 128 letters, digits, dots, hyphens and underscores.";
}
