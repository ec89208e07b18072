// Menus and pickers for toolbars and table rows. Forms use native selects (`SelectField`).
import { type ReactNode, useEffect, useSyncExternalStore } from "react";
import { requiredPermission, type Route, usePermissions } from "../routing";
import { buttonClass, iconButtonClass } from "./button";
import { Icon, type IconName } from "./icon";
import style from "./menu.module.css";
import type * as Popups from "./popups";

export interface MenuItem {
  label: string;
  icon?: IconName;
  run?: () => void;
  /** Makes the item a link. */
  to?: Route;
  /** Makes the item a checkbox, which leaves the menu open. */
  checked?: boolean;
  /** A heading for this item and its neighbours with the same one. */
  group?: string;
  danger?: boolean;
  disabled?: boolean;
  /** The item is left out unless the user has this permission. */
  needs?: string;
}

export interface PickerOption<T extends string = string> {
  value: T;
  label: string;
  group?: string;
  disabled?: boolean;
}

// The library is large, so pages don't wait for it. Until it arrives, each control is a disabled button that looks the same.
// React.lazy would hold that placeholder for 300 ms.
let popupsModule: typeof Popups | undefined;
const listeners = new Set<() => void>();

function subscribeToPopups(listener: () => void) {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

async function loadPopups() {
  popupsModule ??= await import("./popups");
  for (const listener of listeners) listener();
}

function usePopups() {
  useEffect(() => void (popupsModule ?? loadPopups()), []);
  return useSyncExternalStore(
    subscribeToPopups,
    () => popupsModule,
    () => undefined,
  );
}

interface MenuProps {
  /** The button's accessible name. It should contain the visible text. */
  label: string;
  items: readonly (MenuItem | false | undefined)[];
  icon?: IconName;
  small?: boolean;
  look?: "plain" | "quiet";
  /** The button's text. Without it, the button shows only an icon. */
  children?: ReactNode;
}

export function Menu({ label, items, icon, small, look, children }: MenuProps) {
  const loaded = usePopups();
  const can = usePermissions();
  const allowed = items.filter(
    (item): item is MenuItem => !!item && can(item.needs ?? (item.to && requiredPermission(item.to))),
  );
  if (allowed.length === 0) return null;
  const trigger = {
    "aria-label": label,
    title: children ? undefined : label,
    className: children
      ? buttonClass({ look, small })
      : iconButtonClass({ look: look ?? (small ? "quiet" : "plain"), small }),
    children: children ? (
      <>
        {icon && <Icon name={icon} size={14} />}
        {children}
        {!icon && <Icon name="down" size={14} />}
      </>
    ) : (
      <Icon name={icon ?? "more"} />
    ),
  };
  if (!loaded) return <button type="button" disabled data-loading {...trigger} />;
  return <loaded.MenuPopup trigger={trigger} items={allowed} align={children ? "start" : "end"} />;
}

export interface AnchoredMenuProps {
  label: string;
  /** The element below which the menu is open. Without it, the menu is closed. */
  anchor: Element | undefined;
  items: readonly MenuItem[];
  close: () => void;
}

/** One menu for many buttons, such as those on a canvas. It leaves the focus wherever the chosen item puts it. */
export function AnchoredMenu(props: AnchoredMenuProps) {
  const loaded = usePopups();
  return loaded && props.anchor ? <loaded.AnchoredMenuPopup {...props} /> : null;
}

interface PickerProps<T extends string> {
  label: string;
  value: T;
  options: readonly PickerOption<T>[];
  choose: (value: T) => void;
  /** Shown while no option has `value`. */
  placeholder?: string;
  small?: boolean;
  disabled?: boolean;
}

export function Picker<T extends string>({
  label,
  value,
  options,
  choose,
  placeholder,
  small,
  disabled,
}: PickerProps<T>) {
  const loaded = usePopups();
  const selected = options.find((option) => option.value === value);
  const trigger = {
    "aria-label": label,
    className: `${buttonClass({ small })} ${style.picker}`,
    children: (
      <>
        <span>{selected?.label ?? placeholder ?? value}</span>
        <Icon name="down" size={14} />
      </>
    ),
  };
  if (!loaded) return <button type="button" disabled data-loading {...trigger} />;
  return (
    <loaded.PickerPopup
      trigger={trigger}
      value={selected?.value ?? null}
      options={options}
      choose={choose}
      disabled={disabled}
    />
  );
}
