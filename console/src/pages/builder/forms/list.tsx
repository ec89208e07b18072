// Sections of a form, and list items that expand in place and can be reordered and removed.
import type { ReactNode } from "react";
import { type Path, itemPaths, isWithinPath } from "../../../document";
import { Button, Icon, IconButton, type IconName, ScreenReaderText } from "../../../components";
import { type Edit, moveItem, removeItem } from "../edits";
import { useForm } from "./context";
import { ProblemMessages, useProblemsAt } from "./fields";
import style from "./forms.module.css";

interface ListSectionProps {
  path: Path;
  title: string;
  /** Shown while the list is empty. */
  hint?: string;
  /** The control that adds an item. */
  add: ReactNode;
  /** The list is a single map, whose item shows the problems at this path. */
  single?: boolean;
  children: readonly ReactNode[];
}

export function ListSection({ path, title, hint, add, single, children }: ListSectionProps) {
  const problems = useProblemsAt(path, false);
  return (
    <div className={style.section} role="group" aria-label={title} data-path={single ? undefined : path.join(".")}>
      <div className={style.sectionHead}>
        <h3>{title}</h3>
        {add}
      </div>
      {children.length > 0 ? (
        <ol className={style.items}>{children}</ol>
      ) : (
        hint && problems.length === 0 && <p className={style.hint}>{hint}</p>
      )}
      {!single && <ProblemMessages problems={problems} />}
    </div>
  );
}

/** `what` completes the button's name for screen readers. */
export const AddButton = ({ what, onClick }: { what: string; onClick: () => void }) => (
  <Button small look="quiet" aria-label={`Add ${what}`} onClick={onClick}>
    <Icon name="plus" size={14} /> Add
  </Button>
);

interface SectionItemProps {
  path: Path;
  icon: IconName;
  title: string;
  detail?: string;
  /** What it is called in the names of its buttons. */
  noun: string;
  /** Opens the item's own form, instead of expanding it. */
  onOpen?: () => void;
  /** Replaces the plain removal of the item from its list. */
  deletion?: Edit;
  children?: ReactNode;
}

export function SectionItem({ path, icon, title, detail, noun, onOpen, deletion, children }: SectionItemProps) {
  const { value, opened, open, act } = useForm();
  const inside = useProblemsAt(path, true);
  const own = useProblemsAt(path, false);
  const expanded = !onOpen && isWithinPath(opened, path);
  const index = path.at(-1);
  const list = path.slice(0, -1);
  const count = typeof index === "number" ? itemPaths(value, list).length : 1;
  const name = count > 1 ? `${noun} ${Number(index) + 1}` : noun;
  const move = (by: -1 | 1) => {
    act(moveItem(path, by));
    open(expanded ? [...list, Number(index) + by] : list);
  };
  return (
    <li className={style.item} data-path={path.join(".")} data-expanded={expanded}>
      <div className={style.itemHead}>
        <button
          type="button"
          className={style.summary}
          aria-expanded={onOpen ? undefined : expanded}
          title={title}
          onClick={onOpen ?? (() => open(expanded ? list : path))}
        >
          <Icon name={icon} size={14} />
          <span>
            <span>{title}</span>
            {detail !== undefined && <small>{detail}</small>}
          </span>
          {inside.length > 0 && !expanded && (
            <span className={style.alert} data-mild={inside.every((p) => p.warning || p.blank)}>
              <Icon name="warning" size={14} />
              <ScreenReaderText>needs attention</ScreenReaderText>
            </span>
          )}
        </button>
        {count > 1 && (
          <>
            <IconButton small icon="up" label={`Move ${name} up`} disabled={index === 0} onClick={() => move(-1)} />
            <IconButton
              small
              icon="down"
              label={`Move ${name} down`}
              disabled={index === count - 1}
              onClick={() => move(1)}
            />
          </>
        )}
        <IconButton
          small
          icon="trash"
          label={`Delete ${name}`}
          onClick={() => {
            act(deletion ?? removeItem(path));
            open(list);
          }}
        />
      </div>
      {expanded && (
        <div className={style.fields}>
          <ProblemMessages problems={own} />
          {children}
        </div>
      )}
    </li>
  );
}
