// Controls for one attribute of a block. Until it is set, the brand or layout decides.
import { useId } from "react";
import { ChoiceGroup, IconButton } from "../../components";
import { type Block, withAttributes } from "../blocks/model";
import { toSixDigitColour } from "../fields";
import { useDesigner } from "./context";
import style from "./designer.module.css";

export function useSetAttributes(block: Block) {
  const { update } = useDesigner();
  return (changes: Record<string, string | undefined>) =>
    update(block, Object.keys(changes).join(), (current) => withAttributes(current, changes));
}

interface ControlProps {
  block: Block;
  label: string;
  attribute: string;
}

function ResetButton({ block, label, attribute }: ControlProps) {
  const set = useSetAttributes(block);
  if (block.attributes[attribute] === undefined) return null;
  return (
    <IconButton
      small
      icon="undo"
      label={`Reset ${label.toLowerCase()}`}
      onClick={() => set({ [attribute]: undefined })}
    />
  );
}

export function ColourControl(props: ControlProps) {
  const id = useId();
  const set = useSetAttributes(props.block);
  const colour = props.block.attributes[props.attribute];
  return (
    <div className={style.control}>
      <label htmlFor={id}>{props.label}</label>
      <input
        id={id}
        type="color"
        data-default={colour === undefined}
        value={toSixDigitColour(colour)}
        onChange={({ target }) => set({ [props.attribute]: target.value })}
      />
      <span>{colour ?? "Default"}</span>
      <ResetButton {...props} />
    </div>
  );
}

/** `usual` is where the slider rests while the attribute is not set. */
export function PixelControl({
  min = 0,
  max,
  usual,
  ...props
}: ControlProps & { min?: number; max: number; usual: number }) {
  const id = useId();
  const set = useSetAttributes(props.block);
  const size = Number.parseInt(props.block.attributes[props.attribute] ?? "", 10);
  return (
    <div className={style.control}>
      <label htmlFor={id}>{props.label}</label>
      <input
        id={id}
        type="range"
        min={min}
        max={max}
        value={Number.isNaN(size) ? usual : size}
        onChange={({ target }) => set({ [props.attribute]: `${target.value}px` })}
      />
      <span>{Number.isNaN(size) ? "Default" : size}</span>
      <ResetButton {...props} />
    </div>
  );
}

const alignments = [
  ["left", "Left"],
  ["center", "Centre"],
  ["right", "Right"],
] as const;

export function AlignmentControl({ block }: { block: Block }) {
  const set = useSetAttributes(block);
  return (
    <div className={style.control}>
      <p>Alignment</p>
      <ChoiceGroup<string>
        label="Alignment"
        value={block.attributes.align ?? ""}
        options={alignments}
        choose={(align) => set({ align })}
      />
    </div>
  );
}
