import type { ReactNode } from "react";
import style from "./chip.module.css";
import { Icon } from "./icon";
import { ScreenReaderText } from "./text";

/** A removable filter. `description` names it in the accessible label of the remove button. */
export const Chip = ({
  children,
  description,
  remove,
}: {
  children: ReactNode;
  description?: string;
  remove?: () => void;
}) => (
  <span className={style.chip}>
    <span>{children}</span>
    {remove && (
      <button type="button" onClick={remove}>
        <Icon name="close" size={12} />
        <ScreenReaderText>Remove {description}</ScreenReaderText>
      </button>
    )}
  </span>
);
