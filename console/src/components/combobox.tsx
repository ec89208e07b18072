// The picker for signals and fields: a text input that searches a list of titles, and also accepts a name that is not listed.
import { type ComponentProps, type KeyboardEvent, useEffect, useId, useLayoutEffect, useRef, useState } from "react";
import { type Choice, type ChoiceRules, findExactChoice, searchChoices } from "./choices";
import style from "./combobox.module.css";
import { useDeveloperMode } from "./developer-mode";

export type { Choice };

export interface ComboboxProps extends Omit<ComponentProps<"input">, "value" | "onChange" | "ref">, ChoiceRules {
  /** Always empty for a picker that adds or inserts what is chosen. */
  value: string;
  choices: readonly Choice[];
  /** Receives "" if the user clears the input. */
  choose: (value: string) => void;
  /** Returns why a typed name is refused. A refused name stays in the input. */
  validate?: (value: string) => string | undefined;
  /** It appears with the focus and an open list. */
  startsOpen?: boolean;
}

/** A longer list is cut, and says so. */
const MAX_SHOWN = 200;
const MAX_HEIGHT = 340;
const MIN_WIDTH = 300;
const MARGIN = 8;

/** Puts the list below the input, or above it if there is much more room there. */
function placeList(list: HTMLElement, input: HTMLElement) {
  const box = input.getBoundingClientRect();
  const below = innerHeight - box.bottom - MARGIN;
  const opensUp = below < MAX_HEIGHT / 2 && box.top > below;
  const width = Math.min(Math.max(box.width, MIN_WIDTH), innerWidth - 2 * MARGIN);
  Object.assign(list.style, {
    top: opensUp ? "auto" : `${box.bottom + 4}px`,
    bottom: opensUp ? `${innerHeight - box.top + 4}px` : "auto",
    left: `${Math.max(MARGIN, Math.min(box.left, innerWidth - width - MARGIN))}px`,
    width: `${width}px`,
    maxHeight: `${Math.min(MAX_HEIGHT, opensUp ? box.top - MARGIN : below)}px`,
  });
}

interface ChoiceListProps {
  id: string;
  input: () => HTMLElement | null;
  choices: readonly Choice[];
  active: Choice | undefined;
  note: string | undefined;
  choose: (choice: Choice) => void;
}

/** A popover, so that a scrolling panel or a modal dialog cannot cover it. The focus stays in the input. */
function ChoiceList({ id, input, choices, active, note, choose }: ChoiceListProps) {
  const popup = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const place = () => {
      const anchor = input();
      if (popup.current && anchor) placeList(popup.current, anchor);
    };
    popup.current?.togglePopover(true);
    place();

    const listening = new AbortController();
    for (const event of ["scroll", "resize"])
      addEventListener(event, place, { capture: true, signal: listening.signal });
    return () => listening.abort();
  });

  const activeId = active && `${id}-${choices.indexOf(active)}`;
  useEffect(() => {
    if (activeId) document.getElementById(activeId)?.scrollIntoView({ block: "nearest" });
  }, [activeId]);

  const renderChoice = (choice: Choice) => (
    // The input handles the keys.
    // oxlint-disable-next-line jsx-a11y/click-events-have-key-events, jsx-a11y/interactive-supports-focus
    <div
      key={choices.indexOf(choice)}
      id={`${id}-${choices.indexOf(choice)}`}
      role="option"
      aria-selected={choice === active}
      data-value={choice.value}
      data-typed={choice.isTyped}
      className={style.option}
      onClick={() => choose(choice)}
    >
      {choice.title} {choice.detail && <small>({choice.detail})</small>}
    </div>
  );
  return (
    // oxlint-disable-next-line jsx-a11y/no-static-element-interactions
    <div ref={popup} popover="manual" className={style.popup} onMouseDown={(event) => event.preventDefault()}>
      <div id={id} role="listbox" aria-label="Suggestions" className={style.list} hidden={choices.length === 0}>
        {[...Map.groupBy(choices, ({ group }) => group ?? "")].map(([group, own], index) =>
          group === "" ? (
            own.map(renderChoice)
          ) : (
            <div key={group} role="group" aria-labelledby={`${id}-group-${index}`}>
              <div id={`${id}-group-${index}`} role="presentation" className={style.heading}>
                {group}
              </div>
              {own.map(renderChoice)}
            </div>
          ),
        )}
      </div>
      {note && (
        <p role="status" className={style.note}>
          {note}
        </p>
      )}
    </div>
  );
}

export function Combobox({
  value,
  choices,
  choose,
  validate,
  toValue,
  startsOpen,
  className,
  ...input
}: ComboboxProps) {
  const id = useId();
  const element = useRef<HTMLInputElement>(null);
  const [draft, setDraft] = useState<string>();
  const [isOpen, setOpen] = useState(startsOpen ?? false);
  const [highlighted, setHighlighted] = useState<number>();
  const [error, setError] = useState<string>();

  const typed = draft?.trim() ?? "";
  const offered = useDeveloperMode() ? choices.map((choice) => Object.assign({}, choice, { isRare: false })) : choices;
  const { found, certain } = searchChoices(isOpen || typed !== "" ? offered : [], typed, { toValue });
  const listed = found.slice(0, MAX_SHOWN);
  const current = findExactChoice(offered, value);
  const suggested = typed === "" ? undefined : (certain ?? listed[0]);
  const untouched = draft === undefined ? listed.find((choice) => choice === current) : undefined;
  const active = highlighted === undefined ? (suggested ?? untouched) : listed[highlighted];

  useLayoutEffect(() => {
    if (startsOpen) element.current?.focus();
  }, [startsOpen]);

  // A form must not be sent with the old value while the input shows a refused one.
  useEffect(() => element.current?.setCustomValidity(error ?? ""), [error]);

  const close = (refusal?: string) => {
    setOpen(false);
    setHighlighted(undefined);
    setError(refusal);
    if (refusal === undefined) setDraft(undefined);
  };
  const accept = (next: string, isTyped = true) => {
    const refusal = isTyped && next !== value ? validate?.(next) : undefined;
    close(refusal);
    if (refusal === undefined && next !== value) choose(next);
  };
  const acceptChoice = (choice: Choice) => accept(choice.value, choice.isTyped === true);

  // A few letters of a title must not turn into a name because the user clicked elsewhere.
  const leave = () => {
    if (draft === undefined) close();
    else if (typed === "") accept("");
    else if (certain) acceptChoice(certain);
    else close(toValue ? "Choose one of the suggestions, or enter a full name." : undefined);
  };

  const move = (by: 1 | -1) => {
    const from = active ? listed.indexOf(active) : by > 0 ? -1 : 0;
    if (isOpen && listed.length > 0) setHighlighted((from + by + listed.length) % listed.length);
    setOpen(true);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const isUndo = (event.ctrlKey || event.metaKey) && event.key.toLowerCase() === "z";
    const isEditing = isOpen || draft !== undefined;
    if (event.nativeEvent.isComposing) return;
    if (event.key === "ArrowDown" || event.key === "ArrowUp") move(event.key === "ArrowDown" ? 1 : -1);
    else if (event.key === "Enter" && isOpen && active) acceptChoice(active);
    else if (event.key === "Enter" && isEditing) leave();
    else if ((event.key === "Escape" && isEditing) || (isUndo && draft !== undefined)) close();
    else return;
    // The key must not also submit a form, close a dialog or undo the previous edit.
    event.preventDefault();
    event.stopPropagation();
  };

  const emptyNote = toValue && typed === "" ? "Nothing has arrived yet. Enter a name." : "Nothing matches.";
  const isCode = draft === undefined && value !== "" && !current;
  return (
    <>
      <input
        autoComplete="off"
        spellCheck={false}
        {...input}
        {...(error !== undefined && { "aria-invalid": true, "aria-describedby": `${id}-error` })}
        ref={element}
        role="combobox"
        aria-autocomplete="list"
        aria-expanded={isOpen}
        aria-controls={isOpen ? id : undefined}
        aria-activedescendant={
          isOpen && active && listed.includes(active) ? `${id}-${listed.indexOf(active)}` : undefined
        }
        className={[className, style.input, isCode && style.code].filter(Boolean).join(" ")}
        value={draft ?? current?.label ?? current?.title ?? value}
        onChange={({ target }) => {
          setDraft(target.value);
          setOpen(true);
          setHighlighted(undefined);
          setError(undefined);
        }}
        onClick={({ currentTarget }) => {
          if (!isOpen && current && draft === undefined) currentTarget.select();
          setOpen(true);
        }}
        onBlur={leave}
        onKeyDown={onKeyDown}
      />
      {isOpen && (
        <ChoiceList
          id={id}
          input={() => element.current}
          choices={listed}
          active={active}
          note={found.length > MAX_SHOWN ? "Type to search the rest." : found.length === 0 ? emptyNote : undefined}
          choose={acceptChoice}
        />
      )}
      {error !== undefined && (
        <p id={`${id}-error`} className={style.error} role="alert">
          {error}
        </p>
      )}
    </>
  );
}
