// Links the selected text, changes the link at the cursor, or inserts a new one.
import type { Editor } from "@tiptap/core";
import { useState } from "react";
import { Checkbox, TextField } from "../../components";
import { AddressField } from "./chip-field";
import { EditDialog } from "./edit-dialog";

const UNSUBSCRIBE_ADDRESS = "unsubscribe:";

export function LinkDialog({ editor, close }: { editor: Editor; close: () => void }) {
  const [href, setHref] = useState<string>(editor.getAttributes("link").href ?? "");
  const [text, setText] = useState("");
  const exists = editor.isActive("link");
  const needsText = !exists && editor.state.selection.empty;

  const apply = () => {
    const marks = [{ type: "link", attrs: { href } }];
    if (needsText) editor.commands.insertContent({ type: "text", text, marks });
    else editor.chain().extendMarkRange("link").setMark("link", { href }).run();
    editor.view.focus();
  };

  return (
    <EditDialog
      title={exists ? "Edit link" : "Insert link"}
      verb={exists ? "Update link" : "Insert link"}
      isReady={href !== "" && (!needsText || text.trim() !== "")}
      apply={apply}
      close={close}
      remove={exists ? () => editor.chain().focus().unsetLink().run() : undefined}
    >
      {needsText && (
        <TextField label="Label" data-first spellCheck value={text} onChange={({ target }) => setText(target.value)} />
      )}
      {href !== UNSUBSCRIBE_ADDRESS && (
        <AddressField label="Link" hint="A web or email address." value={href} onChange={setHref} />
      )}
      <Checkbox
        label="Use the reader’s unsubscribe link"
        checked={href === UNSUBSCRIBE_ADDRESS}
        onChange={({ target }) => setHref(target.checked ? UNSUBSCRIBE_ADDRESS : "")}
      />
    </EditDialog>
  );
}
