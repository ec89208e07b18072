// The whole text of a new email in the workspace's brand.
import { blankDesign, type DesignValues } from "./designs/designs";
import { section, text } from "./designs/markup";
import { printTemplate } from "./draft";
import { designedTemplate, loadStarterContext } from "./starter";

const greetingOnlyBody = ({ greeting }: DesignValues) => [section([text([greeting])])];

/** Saves nothing. */
export async function newEmailText(workspace: string) {
  const context = await loadStarterContext(workspace);
  return printTemplate(designedTemplate(context, { ...blankDesign, subject: "", sections: greetingOnlyBody }));
}
