// The formatting buttons for the text of the selected block.
import type { Editor } from "@tiptap/core";
import { type ReactNode, useEffect, useReducer, useState } from "react";
import { Button, Icon } from "../../components";
import { FieldDialog } from "./field-dialog";
import { LinkDialog } from "./link-dialog";
import style from "./text.module.css";

const textStyles = ["Paragraph", "Large heading", "Medium heading", "Small heading"];

const marks = [
  { type: "bold", label: "Bold", face: <b>B</b> },
  { type: "italic", label: "Italic", face: <i>I</i> },
  { type: "underline", label: "Underline", face: <u>U</u> },
  { type: "strike", label: "Strikethrough", face: <s>S</s> },
];

const lists = [
  { type: "bulletList", label: "Bulleted list", face: <Icon name="bullets" /> },
  { type: "orderedList", label: "Numbered list", face: <Icon name="numbers" /> },
];

interface FormatButtonProps {
  editor: Editor | undefined;
  type: string;
  label: string;
  face: ReactNode;
  act: () => void;
}

const FormatButton = ({ editor, type, label, face, act }: FormatButtonProps) => (
  <Button
    small
    look="quiet"
    aria-label={label}
    title={label}
    aria-pressed={editor?.isActive(type) ?? false}
    disabled={!editor}
    // The text keeps the focus and its visible selection.
    onMouseDown={(event) => event.preventDefault()}
    onClick={act}
  >
    {face}
  </Button>
);

export function FormatBar({ editor }: { editor: Editor | undefined }) {
  const [, refresh] = useReducer((count: number) => count + 1, 0);
  const [dialog, setDialog] = useState<"link" | "field">();
  const formatted = editor?.schema.marks.link ? editor : undefined;

  useEffect(() => {
    editor?.on("transaction", refresh);
    return () => void editor?.off("transaction", refresh);
  }, [editor]);

  useEffect(() => {
    const openLinkDialog = (event: KeyboardEvent) => {
      if (event.key !== "k" || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      event.stopPropagation();
      setDialog("link");
    };
    const text = formatted?.isDestroyed === false ? formatted.view.dom : undefined;
    text?.addEventListener("keydown", openLinkDialog);
    return () => text?.removeEventListener("keydown", openLinkDialog);
  }, [formatted]);

  const command = () => formatted?.chain().focus();
  const setLevel = (level: number) =>
    (level === 0 ? command()?.setParagraph() : command()?.setNode("heading", { level }))?.run();

  return (
    <div className={style.formatting} role="group" aria-label="Formatting">
      <select
        aria-label="Text style"
        disabled={!formatted}
        value={formatted?.getAttributes("heading").level ?? 0}
        onChange={({ target }) => setLevel(Number(target.value))}
      >
        {textStyles.map((title, level) => (
          <option key={title} value={level}>
            {title}
          </option>
        ))}
      </select>
      {marks.map((mark) => (
        <FormatButton key={mark.type} {...mark} editor={formatted} act={() => command()?.toggleMark(mark.type).run()} />
      ))}
      {lists.map((list) => (
        <FormatButton
          key={list.type}
          {...list}
          editor={formatted}
          act={() => command()?.toggleList(list.type, "listItem").run()}
        />
      ))}
      <FormatButton
        editor={formatted}
        type="link"
        label="Link"
        face={<Icon name="link" />}
        act={() => setDialog("link")}
      />
      <Button small look="quiet" disabled={!editor} onClick={() => setDialog("field")}>
        <Icon name="customers" />
        Insert field…
      </Button>
      {dialog === "link" && formatted && <LinkDialog editor={formatted} close={() => setDialog(undefined)} />}
      {dialog === "field" && editor && <FieldDialog editor={editor} close={() => setDialog(undefined)} />}
    </div>
  );
}
