// The bar above the builder: title and save status, the choice of view, and the main actions.
import { type ReactNode, useEffect, useState } from "react";
import { type CanvasView, Link, useRoute } from "../../routing";
import { useWorkspace } from "../../api/workspaces/workspaces";
import { Button, ChoiceGroup, Icon, IconButton, Tag, buttonClass, useDeveloperMode } from "../../components";
import { pluralise } from "../../format/numbers";
import style from "./builder.module.css";
import { type TestRun, TestRunTag } from "./tried";
import type { ProblemsState } from "./use-problems";

export type BuilderView = CanvasView | "code";

const viewLabels: (readonly [BuilderView, string])[] = [
  ["steps", "Steps"],
  ["stages", "Stages"],
  ["code", "Code"],
];

interface ToolbarProps {
  title: string;
  /** The journey's ID, once it is published. */
  name: string | undefined;
  /** The version the draft is based on. */
  version: number;
  liveVersion: number | undefined;
  /** The text cannot be read, so the canvas cannot edit it. */
  needsCode: boolean;
  /** The journey cannot be drawn as steps. */
  needsStages: boolean;
  view: BuilderView;
  showView: (view: BuilderView) => void;
  /** These three are undefined while they are unavailable. */
  undo: (() => void) | undefined;
  redo: (() => void) | undefined;
  publish: (() => void) | undefined;
  problems: ProblemsState;
  listingProblems: boolean;
  toggleProblems: () => void;
  showSettings: () => void;
  tried: TestRun | undefined;
  testing: boolean;
  toggleTesting: () => void;
  /** The save status. */
  children: ReactNode;
}

function ProblemCount({ problems: { list, errors, pending, failed } }: { problems: ProblemsState }) {
  if (failed !== undefined) {
    return (
      <Tag tone="held" icon="warning">
        Not checked
      </Tag>
    );
  }
  if (list.length > 0) {
    return (
      <Tag tone={list.some(({ warning, blank }) => !warning && !blank) ? "bad" : "warn"} icon="warning">
        {errors > 0 ? pluralise(errors, "problem") : pluralise(list.length, "warning")}
      </Tag>
    );
  }
  return pending ? (
    "Checking…"
  ) : (
    <Tag tone="good" icon="check">
      No problems
    </Tag>
  );
}

export function Toolbar(props: ToolbarProps) {
  const { title, name, version, liveVersion, undo, redo, publish } = props;
  const sandbox = useWorkspace(useRoute().workspace, 30_000).data?.workspace?.sandbox;
  const isDeveloper = useDeveloperMode();
  // Whoever has been shown another view keeps the way back to it.
  const [seen, setSeen] = useState<readonly BuilderView[]>([]);
  if (!seen.includes(props.view)) setSeen([...seen, props.view]);
  const needed = { steps: true, stages: props.needsStages, code: props.needsCode };
  const views = viewLabels.filter(([view]) => isDeveloper || needed[view] || seen.includes(view));
  useEffect(() => {
    document.title = `Edit ${title} · Sojourn`;
  }, [title]);
  return (
    <div className={style.toolbar}>
      <Link to={{ page: "journeys" }} className={buttonClass({ look: "quiet" })}>
        <Icon name="back" /> Journeys
      </Link>
      <div className={style.heading}>
        <div>
          <h1 tabIndex={-1}>{title}</h1>
          {name === undefined ? <span>Draft</span> : <Link to={{ page: "journey", name }}>Version {version}</Link>}
          {sandbox && (
            <Tag tone="warn" icon="inbox">
              Sandbox
            </Tag>
          )}
          {liveVersion !== undefined && liveVersion > 0 && liveVersion !== version && (
            <Tag tone="warn" icon="warning">
              Version {liveVersion} is live
            </Tag>
          )}
        </div>
        {props.children}
      </div>
      {views.length > 1 && <ChoiceGroup label="View" value={props.view} options={views} choose={props.showView} />}
      <div className={style.tools}>
        <IconButton icon="undo" label="Undo (Ctrl Z)" disabled={!undo} onClick={undo} />
        <IconButton icon="redo" label="Redo (Ctrl Shift Z)" disabled={!redo} onClick={redo} />
        <Button look="quiet" aria-expanded={props.listingProblems} onClick={props.toggleProblems}>
          <ProblemCount problems={props.problems} />
        </Button>
        <Button onClick={props.showSettings}>
          <Icon name="settings" /> Journey settings
        </Button>
        <Button aria-pressed={props.testing} onClick={props.toggleTesting}>
          <Icon name="play" size={14} /> Test <TestRunTag tried={props.tried} />
        </Button>
        <Button needs="journeys.publish" look="primary" disabled={!publish} onClick={publish}>
          Publish…
        </Button>
      </div>
    </div>
  );
}
