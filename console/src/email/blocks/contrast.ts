// Keeps text readable when its background changes, or when it moves to another.
import { type Block, withAttributes } from "./model";

const WHITE = "#ffffff";
const BLACK = "#000000";

/** Undefined unless the colour has the form #0f766e. */
function isDark(colour = ""): boolean | undefined {
  if (!/^#[\da-f]{6}$/i.test(colour)) return undefined;
  const channel = (at: number) => (Number.parseInt(colour.slice(at, at + 2), 16) / 255) ** 2.2;
  return 0.2126 * channel(1) + 0.7152 * channel(3) + 0.0722 * channel(5) <= 0.18;
}

/** The colour behind each block's text, by the block's ID. Undefined where the layout decides. */
function backgroundsIn({ id, kind, attributes, children }: Block, outer?: string): [number, string | undefined][] {
  const own = kind === "body" ? undefined : attributes["background-color"];
  const background = kind === "button" ? own : (own ?? attributes["container-background-color"] ?? outer);
  return [[id, background], ...children.flatMap((child) => backgroundsIn(child, background))];
}

/** A text's default colour is taken to be dark. A button's could be either. */
function readableColour({ kind, attributes: { color } }: Block, background: string | undefined): string | undefined {
  if (background === undefined) return kind === "button" || isDark(color) === false ? undefined : color;
  const isOnDark = isDark(background);
  if (isOnDark === undefined || (color !== undefined && isDark(color) !== isOnDark)) return color;
  if (isOnDark) return WHITE;
  return kind === "button" ? BLACK : undefined;
}

/** Recolours only the texts and buttons to which an edit gave another background. */
export function keepTextReadable(before: Block, after: Block): Block {
  const earlier = new Map(backgroundsIn(before));
  const current = new Map(backgroundsIn(after));
  const recolour = (block: Block): Block => {
    if (block.kind !== "text" && block.kind !== "button") return { ...block, children: block.children.map(recolour) };
    const background = current.get(block.id);
    return background === earlier.get(block.id)
      ? block
      : withAttributes(block, { color: readableColour(block, background) });
  };
  return recolour(after);
}
