// The email templates and layouts of a workspace.
import { useState } from "react";
import { navigate, Link, type WorkspaceRoute } from "../../routing";
import { slugify } from "../../document/ids";
import {
  CliEquivalent,
  Button,
  type Column,
  Dialog,
  DialogForm,
  EmptyState,
  ErrorBox,
  Notice,
  Page,
  Panel,
  ReadResult,
  Table,
  TextField,
  Time,
  useWrite,
} from "../../components";
import { pluralise } from "../../format/numbers";
import { useRead } from "../../api";
import { type Template, Templates } from "../../api/messaging/templates";
import { TemplateGallery } from "./card";
import { isLayout, loadDraft, storeDraft } from "../../email/draft";
import { splitVariantName, templateTitle } from "../../email/language";
import { newLayout, newTemplate, loadStarterContext } from "../../email/starter";

type TemplateKind = "template" | "layout";

const layoutColumns = (templates: readonly Template[]): Column<Template>[] => [
  {
    key: "name",
    title: "Layout",
    main: true,
    render: ({ name }) => <Link to={{ page: "template", name }}>{templateTitle(name)}</Link>,
  },
  {
    key: "used",
    title: "Used by",
    render: ({ name }) => pluralise(templates.filter(({ layout }) => layout === name).length, "template"),
  },
  { key: "saved", title: "Saved", render: ({ savedAt }) => <Time at={savedAt} /> },
  { key: "by", title: "By", render: ({ actor }) => actor },
];

interface NewTemplateDialogProps {
  workspace: string;
  kind: TemplateKind;
  known: readonly Template[];
  close: () => void;
}

function NewTemplateDialog({ workspace, kind, known, close }: NewTemplateDialogProps) {
  const [typed, setTyped] = useState("");
  const name = typed.trim() === "" ? "" : slugify(typed, kind);
  const existing = known.find((template) => template.name === name);
  const existingKind = existing?.isLayout ? "layout" : "template";
  const open = useWrite(async () => {
    const unsaved = loadDraft(workspace, name);
    if (!existing && (!unsaved || isLayout(unsaved) !== (kind === "layout"))) {
      storeDraft(workspace, name, (kind === "layout" ? newLayout : newTemplate)(await loadStarterContext(workspace)));
    }
    navigate({ page: "template", name });
  });
  return (
    <Dialog title={`New ${kind}`} close={close}>
      <DialogForm
        onSubmit={open.submit}
        buttons={
          <>
            <Button onClick={close}>Cancel</Button>
            <Button type="submit" look="primary" disabled={name === "" || open.busy}>
              {existing ? `Open ${existingKind}` : `Create ${kind}`}
            </Button>
          </>
        }
      >
        <TextField
          label="Name"
          data-first
          placeholder={kind === "layout" ? "e.g. Brand" : "e.g. Cart reminder"}
          value={typed}
          hint={
            existing ? `A ${existingKind} with the ID ${name} already exists.` : `ID: ${name || "follows the name"}`
          }
          onChange={({ target }) => setTyped(target.value)}
        />
        {open.error && <ErrorBox error={open.error} />}
      </DialogForm>
    </Dialog>
  );
}

export default function TemplatesPage({ place }: { place: Extract<WorkspaceRoute, { page: "templates" }> }) {
  const { workspace } = place;
  const read = useRead(Templates.method.list, { workspace, usage: true });
  const [creating, setCreating] = useState<TemplateKind>();
  const all = read.data?.templates ?? [];
  // A variant is a tab of its default, unless that is missing.
  const listed = all.filter(
    ({ name, language }) => !language || !all.some((one) => one.name === splitVariantName(name)[0]),
  );
  const outdated = all.filter((template) => template.outdated);
  const templates = listed.filter((template) => !template.isLayout);
  const layouts = listed.filter((template) => template.isLayout);
  return (
    <Page
      title="Email templates"
      named="Email templates"
      beside={templates.length > 0 && pluralise(templates.length, "template")}
      actions={
        <>
          <Button needs="journeys.publish" onClick={() => setCreating("layout")}>
            New layout…
          </Button>
          <Button
            needs="journeys.publish"
            look={templates.length > 0 ? "primary" : undefined}
            onClick={() => setCreating("template")}
          >
            New template…
          </Button>
        </>
      }
    >
      {outdated.length > 0 && (
        <Notice tone="warn">
          An earlier version of Sojourn saved these templates, so their Liquid tags or HTML are not sent as intended.
          Edit and save each one:{" "}
          {outdated.map(({ name }, at) => (
            <span key={name}>
              {at > 0 && ", "}
              <Link to={{ page: "template", name }}>{templateTitle(name)}</Link>
            </span>
          ))}
        </Notice>
      )}
      <ReadResult read={read}>
        {() =>
          templates.length === 0 ? (
            <Panel flush>
              <EmptyState
                icon="email"
                title="No templates yet"
                action={
                  <Button needs="journeys.publish" look="primary" onClick={() => setCreating("template")}>
                    Create a template
                  </Button>
                }
              >
                A template is the subject and text of an email, which you can send from a journey or as a broadcast. A
                layout gives your templates the same header, footer and colour.
              </EmptyState>
            </Panel>
          ) : (
            <TemplateGallery workspace={workspace} templates={templates} all={all} />
          )
        }
      </ReadResult>
      {layouts.length > 0 && (
        <Panel title="Layouts" flush>
          <Table caption="Email layouts" columns={layoutColumns(templates)} rows={layouts} keyOf={({ name }) => name} />
        </Panel>
      )}
      <CliEquivalent>sojourn template list</CliEquivalent>
      {creating && (
        <NewTemplateDialog workspace={workspace} kind={creating} known={all} close={() => setCreating(undefined)} />
      )}
    </Page>
  );
}
