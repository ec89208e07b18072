import { Steps } from "./changes";
import { set } from "./edit";

/** The text of a journey under another ID and name. */
export const duplicate = (text: string, id: string, title: string): string =>
  new Steps(text).do((now) => set(now, ["journey"], id)).do((now) => set(now, ["title"], title)).text;
