import { createContext, use } from "react";
import type { BlockCommands } from "./use-blocks";
import type { useDrag } from "./use-drag";

type DesignerState = BlockCommands & ReturnType<typeof useDrag> & { workspace: string };

export const DesignerContext = createContext<DesignerState | undefined>(undefined);

export function useDesigner(): DesignerState {
  const designer = use(DesignerContext);
  if (!designer) throw new Error("a block is rendered outside the designer");
  return designer;
}
