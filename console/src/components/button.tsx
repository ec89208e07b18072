import type { ButtonHTMLAttributes, Ref } from "react";
import { useCan } from "../routing/access";
import style from "./button.module.css";
import { Icon, type IconName } from "./icon";

interface ButtonAppearance {
  look?: "plain" | "primary" | "danger" | "quiet";
  small?: boolean;
}

export function buttonClass({ look = "plain", small }: ButtonAppearance = {}) {
  return [style.button, look !== "plain" && style[look], small && style.small].filter(Boolean).join(" ");
}

export const iconButtonClass = (look: ButtonAppearance) => `${buttonClass(look)} ${style.icon}`;

type ButtonProps = ButtonHTMLAttributes<HTMLButtonElement> &
  ButtonAppearance & {
    ref?: Ref<HTMLButtonElement>;
    /** The button is left out unless the user has this permission. */
    needs?: string;
  };

export function Button({ look, small, type = "button", className, needs, ...others }: ButtonProps) {
  if (!useCan(needs)) return null;
  const own = buttonClass({ look, small });
  // oxlint-disable-next-line react/button-has-type
  return <button {...others} type={type} className={className ? `${own} ${className}` : own} />;
}

/** A button with only an icon. The label is its accessible name and its tooltip. */
export function IconButton({
  icon,
  label,
  small,
  ...others
}: Omit<ButtonProps, "look"> & { icon: IconName; label: string }) {
  return (
    <Button {...others} small={small} look="quiet" aria-label={label} title={label} className={style.icon}>
      <Icon name={icon} />
    </Button>
  );
}
