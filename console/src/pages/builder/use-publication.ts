// The result of the latest publication, which the builder shows in a banner.
import { useEffect, useState } from "react";
import { go } from "../../routing";
import type { PublishResponse } from "../../api";

/** A first publication moves the builder to the journey's own URL. This carries the result there. */
const handover: { response?: PublishResponse } = {};

export function usePublication(name: string | undefined) {
  const [response, setResponse] = useState(() => (handover.response?.journey === name ? handover.response : undefined));
  useEffect(() => {
    handover.response = undefined;
  }, []);
  const show = (next: PublishResponse) => {
    setResponse(next);
    if (name === next.journey) return;
    handover.response = next;
    go({ page: "builder", name: next.journey }, true);
  };
  return { response, show, dismiss: () => setResponse(undefined) };
}
