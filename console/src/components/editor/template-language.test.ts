import { CompletionContext } from "@codemirror/autocomplete";
import { EditorState, type TransactionSpec } from "@codemirror/state";
import type { EditorView } from "@codemirror/view";
import { expect, test } from "vitest";
import { completeField } from "./template-language";

/** The text after accepting the suggestion at `^`, if there is one. */
function acceptSuggestion(text: string) {
  const pos = text.indexOf("^");
  let state = EditorState.create({ doc: text.replace("^", "") });
  const found = completeField(new CompletionContext(state, pos, false), [
    { name: "Customer", fields: [{ expression: "customer.city" }] },
  ]);
  const option = found?.options[0];
  if (!found || !option) return undefined;
  const dispatch = (change: TransactionSpec) => void (state = state.update(change).state);
  if (typeof option.apply === "function") option.apply({ dispatch } as unknown as EditorView, option, found.from, pos);
  else dispatch({ changes: { from: found.from, to: pos, insert: option.apply } });
  return state.doc.toString();
}

test.each([
  ["In {{^", 'In {{ customer.city | default: "" }}'],
  ["In {{ ci^ }}!", 'In {{ customer.city | default: "" }}!'],
  ["{{ ci^ and {{ round }}", '{{ customer.city | default: "" }} and {{ round }}'],
  ["{{ ci^ | upcase }}", "{{ customer.city | upcase }}"],
  ["{% if ci^ %}", "{% if customer.city %}"],
  ["{{ round }} ci^", undefined],
  ["{{ round | ce^", undefined],
  ['{{ round | default: "in ci^', undefined],
  ["{% c^", undefined],
])("accepting a suggestion in %s gives the expected text", (text, expected) =>
  expect(acceptSuggestion(text)).toBe(expected),
);
