// Editing aids: completion, automatic closing brackets, and find and replace.
import {
  type Completion,
  type CompletionSource,
  autocompletion,
  closeBrackets,
  closeBracketsKeymap,
} from "@codemirror/autocomplete";
import { highlightSelectionMatches, search, searchKeymap } from "@codemirror/search";
import { Prec } from "@codemirror/state";
import { keymap } from "@codemirror/view";
import type { CompletionResult } from "../../document/complete";

const completionTypes = {
  key: "property",
  stage: "class",
  endpoint: "constant",
  signal: "variable",
  word: "keyword",
} as const;

export type Completer = (text: string, offset: number) => Promise<CompletionResult | undefined>;

export function editingExtensions(complete: Completer) {
  const source: CompletionSource = async (context) => {
    const found = await complete(context.state.doc.toString(), context.pos);
    if (
      !found ||
      (!context.explicit &&
        found.from === context.pos &&
        !/[\s.[{,]$/.test(context.state.sliceDoc(Math.max(0, context.pos - 1), context.pos)))
    )
      return null;
    return {
      from: found.from,
      options: found.options.map(({ text, about, kind }): Completion => ({
        label: text,
        detail: about,
        type: completionTypes[kind],
        apply: kind === "key" ? `${text}: ` : text,
      })),
      validFor: /^[\w.]*$/,
    };
  };
  return [
    closeBrackets(),
    // Takes precedence over the default Backspace binding, so that both brackets of a pair are deleted.
    Prec.high(keymap.of(closeBracketsKeymap)),
    autocompletion({ override: [source], activateOnTypingDelay: 50 }),
    search(),
    highlightSelectionMatches(),
    keymap.of(searchKeymap),
  ];
}
