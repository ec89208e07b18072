// The first text of a new template or layout, from the workspace's attributes and company details.
import { call } from "../api";
import { SignalCatalogue } from "../api/signals/catalogue";
import { BRAND_LAYOUT } from "../api/workspaces/brand";
import { Workspaces } from "../api/workspaces/workspaces";
import { FIRST_NAME_PATTERN, FULL_NAME_PATTERN } from "../format/person";
import { blankDesign, type Design, type DesignValues } from "./designs/designs";
import { mjmlDocument } from "./designs/markup";
import { findStarterEmail, starterDesign } from "./designs/starter-emails";
import { DEFAULT_COLOUR, type Draft, joinLayout } from "./draft";

export interface StarterContext {
  attributes: readonly string[];
  company?: { name: string; address: string; website: string };
  /** The brand's colour, if it has one. */
  colour?: string;
}

/** Leaves out the attributes and company details if they cannot be read. */
export async function loadStarterContext(workspace: string, signal?: AbortSignal): Promise<StarterContext> {
  const [catalogue, settings] = await Promise.all([
    call(SignalCatalogue.method.listTypes, { workspace }, signal).catch(() => undefined),
    call(Workspaces.method.get, { workspace }, signal).catch(() => undefined),
  ]);
  return {
    attributes: catalogue?.attributes.map(({ path }) => path) ?? [],
    company: settings?.workspace?.company,
    colour: settings?.workspace?.brand?.colour,
  };
}

function defaultGreeting(attributes: readonly string[]): string {
  const first = attributes.find((name) => FIRST_NAME_PATTERN.test(name));
  const full = attributes.find((name) => FULL_NAME_PATTERN.test(name));
  // Imports write `first_name`, so it is the best guess for an empty workspace.
  const field = first ?? (full ? `${full} | split: " " | first` : "first_name");
  return `Hi {{ customer.${field} | default: "there" }},`;
}

const designValues = ({ attributes, company }: StarterContext): DesignValues => ({
  greeting: defaultGreeting(attributes),
  website: company?.website ?? "",
});

/** Text as one line that neither Markdown nor Liquid interprets. */
export const escapeMarkup = (text: string) =>
  text
    .split("\n")
    .flatMap((line) => line.trim().replace(/,$/, "") || [])
    .join(", ")
    .replaceAll(/[\\`*_~[\]<>{}%]|&(?=\S)|^[#+-]|(?<=^\d+)[.)]/g, "\\$&");

const defaultFooter = ({ name = "", address = "" } = {}) =>
  `${escapeMarkup(`${name}\n${address}`)}\n[Unsubscribe](unsubscribe:)`.trim();

export const designedTemplate = (context: StarterContext, { subject, sections }: Design): Draft => ({
  subject,
  layout: BRAND_LAYOUT,
  body: mjmlDocument(sections(designValues(context))),
  revision: 0n,
});

export const markdownTemplate = ({ attributes }: StarterContext): Draft => ({
  subject: "",
  layout: BRAND_LAYOUT,
  body: `${defaultGreeting(attributes)}\n\n`,
  revision: 0n,
});

/** The email of a starter journey if one has this name, and otherwise only a greeting. */
export function newTemplate(context: StarterContext, name = ""): Draft {
  const starter = findStarterEmail(name);
  return designedTemplate(context, starter ? starterDesign(starter) : blankDesign);
}

export const newLayout = ({ company, colour }: StarterContext): Draft => ({
  colour: colour || DEFAULT_COLOUR,
  body: joinLayout(company?.name ? `# ${escapeMarkup(company.name)}` : "", defaultFooter(company)),
  revision: 0n,
});
