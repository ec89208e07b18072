// The whole text of a new email in the workspace's brand.
import { supportsBrand } from "../api/workspaces/brand";
import { blankDesign, type DesignValues } from "./designs/designs";
import { escapeHtml, section, text } from "./designs/markup";
import { printTemplate } from "./draft";
import { designedTemplate, escapeMarkup, loadStarterContext, markdownTemplate } from "./starter";

interface NewEmailContent {
  subject?: string;
  /** Plain text that follows the greeting. */
  paragraphs?: readonly string[];
}

/** Saves nothing. */
export async function newEmailText(workspace: string, { subject = "", paragraphs = [] }: NewEmailContent = {}) {
  const context = await loadStarterContext(workspace);
  if (!supportsBrand())
    return printTemplate(markdownTemplate(context, subject, paragraphs.map(escapeMarkup).join("\n\n")));

  const sections = ({ greeting }: DesignValues) => [section([text([greeting, ...paragraphs.map(escapeHtml)])])];
  return printTemplate(designedTemplate(context, { ...blankDesign, subject, sections }));
}
