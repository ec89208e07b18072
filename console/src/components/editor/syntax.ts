// YAML parsing for highlighting and indentation. It is loaded when the code is first shown.
import { yaml } from "@codemirror/lang-yaml";
import { bracketMatching, indentOnInput, indentUnit } from "@codemirror/language";

export const yamlExtensions = [indentOnInput(), indentUnit.of("  "), bracketMatching(), yaml()];
