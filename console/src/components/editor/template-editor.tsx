// The code editor as a form control for the text of an email.
import { autocompletion } from "@codemirror/autocomplete";
import { history, historyKeymap, standardKeymap } from "@codemirror/commands";
import { Compartment, Transaction } from "@codemirror/state";
import { EditorView, keymap } from "@codemirror/view";
import { type RefObject, useEffectEvent, useLayoutEffect, useRef } from "react";
import type { FieldGroup } from "../field-picker";
import { editorTheme } from "./look";
import { completeField, highlighting } from "./template-language";

interface TemplateEditorProps {
  viewRef: RefObject<EditorView | null>;
  value: string;
  change: (value: string) => void;
  /** Where insertions go until the author places the cursor. */
  initialCursor: number;
  /** The least height. The editor grows with its text. */
  rows: number;
  fields: readonly FieldGroup[];
  /** Attributes of the text box, such as its `aria-label`. IDs do not reach into its shadow root. */
  attributes: Record<string, string>;
}

const attributesCompartment = new Compartment();

export function TemplateEditor({
  viewRef,
  value,
  change,
  initialCursor,
  rows,
  fields,
  attributes,
}: TemplateEditorProps) {
  const host = useRef<HTMLDivElement>(null);
  const latest = useEffectEvent(() => ({ value, change, initialCursor, rows, fields }));

  useLayoutEffect(() => {
    if (!host.current) return undefined;
    // The content security policy allows the editor's generated styles only in a shadow root.
    const root = host.current.shadowRoot ?? host.current.attachShadow({ mode: "open" });
    const view = new EditorView({
      root,
      parent: root,
      doc: latest().value,
      extensions: [
        history(),
        keymap.of([...standardKeymap, ...historyKeymap]),
        autocompletion({ override: [(context) => completeField(context, latest().fields)], icons: false }),
        highlighting,
        EditorView.lineWrapping,
        EditorView.theme({
          "&": { maxHeight: "70vh", borderRadius: "var(--corner)" },
          ".cm-content": { minHeight: `${latest().rows * 1.25 + 1}rem` },
          ".cm-line": { padding: "0 10px" },
        }),
        editorTheme,
        attributesCompartment.of([]),
        EditorView.updateListener.of(({ transactions, state }) => {
          if (transactions.some((one) => one.docChanged && !one.annotation(Transaction.remote)))
            latest().change(state.doc.toString());
        }),
      ],
    });
    view.dispatch({ selection: { anchor: Math.min(latest().initialCursor, view.state.doc.length) } });
    viewRef.current = view;
    return () => view.destroy();
  }, [viewRef]);

  useLayoutEffect(() => {
    const view = viewRef.current;
    if (!view || view.state.doc.toString() === value) return;
    view.dispatch({
      changes: { from: 0, to: view.state.doc.length, insert: value },
      annotations: Transaction.remote.of(true),
    });
  }, [viewRef, value]);

  useLayoutEffect(() => {
    viewRef.current?.dispatch({
      effects: attributesCompartment.reconfigure(EditorView.contentAttributes.of({ tabindex: "0", ...attributes })),
    });
  }, [viewRef, attributes]);

  return <div ref={host} />;
}
