// The email templates of a workspace.
import { useState } from "react";
import { go, Link, type Placed } from "../../address";
import { AsCommand, Button, type Column, Dialog, Empty, Page, Panel, Shown, Table, TextField, Time } from "../../parts";
import { many } from "../../words/numbers";
import { useRead } from "../../wire";
import { type Template, Templates } from "../../wire/templates";
import style from "./templates.module.css";

const columns: Column<Template>[] = [
  {
    key: "name",
    title: "Template",
    main: true,
    render: ({ name }) => <Link to={{ page: "template", name }}>{name}</Link>,
  },
  { key: "subject", title: "Subject", render: ({ subject }) => subject },
  { key: "saved", title: "Saved", render: ({ savedAt }) => <Time at={savedAt} /> },
  { key: "by", title: "By", render: ({ actor }) => actor },
];

function New({ known, close }: { known: readonly Template[]; close: () => void }) {
  const [typed, setTyped] = useState("");
  const name = typed.trim();
  const exists = known.some((template) => template.name === name);
  const good = /^[a-z][a-z0-9_]{0,31}$/.test(name);
  return (
    <Dialog title="New template" close={close}>
      <form
        className={style.new}
        onSubmit={(event) => {
          event.preventDefault();
          if (good) go({ page: "template", name });
        }}
      >
        <TextField
          label="Name"
          data-first
          placeholder="welcome"
          maxLength={32}
          value={typed}
          hint={exists ? "A template with this name already exists." : "Lowercase letters, digits, underscores"}
          error={
            name !== "" && !good
              ? "Start with a lowercase letter, and use only lowercase letters, digits and underscores."
              : undefined
          }
          onChange={({ target }) => setTyped(target.value)}
        />
        <Button type="submit" look="primary" disabled={!good}>
          {exists ? "Open template" : "Create template"}
        </Button>
      </form>
    </Dialog>
  );
}

export default function TemplatesPage({ place }: { place: Extract<Placed, { page: "templates" }> }) {
  const { workspace } = place;
  const read = useRead(Templates.method.list, { workspace });
  const [open, setOpen] = useState(false);
  const templates = read.data?.templates ?? [];
  return (
    <Page
      title="Email templates"
      named="Email templates"
      beside={templates.length > 0 && many(templates.length, "template")}
      actions={<Button onClick={() => setOpen(true)}>New template…</Button>}
    >
      <Panel flush>
        <Shown read={read}>
          {() =>
            templates.length === 0 ? (
              <Empty
                title="No templates yet"
                action={
                  <Button look="primary" onClick={() => setOpen(true)}>
                    Create a template
                  </Button>
                }
              >
                A template is the subject and text of an email. Journeys send it with a Send email action.
              </Empty>
            ) : (
              <Table caption="Email templates" columns={columns} rows={templates} keyOf={({ name }) => name} />
            )
          }
        </Shown>
      </Panel>
      <AsCommand>sojourn template list</AsCommand>
      {open && <New known={templates} close={() => setOpen(false)} />}
    </Page>
  );
}
