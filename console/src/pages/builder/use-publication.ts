// The result of the latest publication, which the builder shows in a banner.
import { useEffect, useState } from "react";
import { navigate } from "../../routing";
import type { PublishResponse } from "../../api";
import type { BuilderRoute } from "./use-selection";

/** A first publication moves the builder to the journey's own URL. This carries the result there. */
const pendingPublication: { response?: PublishResponse } = {};

export function usePublication({ name, view }: BuilderRoute) {
  const [response, setResponse] = useState(() =>
    pendingPublication.response?.journey === name ? pendingPublication.response : undefined,
  );
  useEffect(() => {
    pendingPublication.response = undefined;
  }, []);
  const show = (next: PublishResponse) => {
    setResponse(next);
    if (name === next.journey) return;
    pendingPublication.response = next;
    navigate({ page: "builder", name: next.journey, view }, true);
  };
  return { response, show, dismiss: () => setResponse(undefined) };
}
