// The first text of a new template or layout, from the workspace's attributes and company details.
import { call } from "../api";
import { SignalCatalogue } from "../api/signals/catalogue";
import { type Template, Templates } from "../api/messaging/templates";
import { Workspaces } from "../api/workspaces/workspaces";
import { FIRST_NAME_PATTERN, FULL_NAME_PATTERN } from "../format/person";
import { DEFAULT_COLOUR, type Draft, joinLayout } from "./draft";

export interface StarterContext {
  attributes: readonly string[];
  company?: { name: string; address: string };
  layout?: Pick<Template, "name" | "hasUnsubscribeLink">;
}

/** Leaves out the attributes and company details if they cannot be read. */
export async function loadStarterContext(workspace: string, signal?: AbortSignal): Promise<StarterContext> {
  const [catalogue, settings, { templates }] = await Promise.all([
    call(SignalCatalogue.method.listTypes, { workspace }, signal).catch(() => undefined),
    call(Workspaces.method.get, { workspace }, signal).catch(() => undefined),
    call(Templates.method.list, { workspace }, signal),
  ]);
  return {
    attributes: catalogue?.attributes.map(({ path }) => path) ?? [],
    company: settings?.workspace?.company,
    layout: templates.find(({ isLayout, language }) => isLayout && !language),
  };
}

function defaultGreeting(attributes: readonly string[]): string {
  const first = attributes.find((name) => FIRST_NAME_PATTERN.test(name));
  const full = attributes.find((name) => FULL_NAME_PATTERN.test(name));
  // Imports write `first_name`, so it is the best guess for an empty workspace.
  const field = first ?? (full ? `${full} | split: " " | first` : "first_name");
  return `Hi {{ customer.${field} | default: "there" }},\n\n`;
}

/** Text as one line that neither Markdown nor Liquid interprets. */
const escapeMarkup = (text: string) =>
  text
    .split("\n")
    .flatMap((line) => line.trim().replace(/,$/, "") || [])
    .join(", ")
    .replaceAll(/[\\`*_~[\]<>{}%]|&(?=\S)|^[#+-]|(?<=^\d+)[.)]/g, "\\$&");

const defaultFooter = ({ name = "", address = "" } = {}) =>
  `${escapeMarkup(`${name}\n${address}`)}\n[Unsubscribe](unsubscribe:)`.trim();

/** A new template has its own footer, unless its layout has an unsubscribe link. */
export const newTemplate = ({ attributes, company, layout }: StarterContext): Draft => ({
  subject: "",
  layout: layout?.name,
  body: defaultGreeting(attributes) + (layout?.hasUnsubscribeLink ? "" : `\n\n---\n\n${defaultFooter(company)}`),
  revision: 0n,
});

export const newLayout = ({ company }: StarterContext): Draft => ({
  colour: DEFAULT_COLOUR,
  body: joinLayout(company?.name ? `# ${escapeMarkup(company.name)}` : "", defaultFooter(company)),
  revision: 0n,
});
