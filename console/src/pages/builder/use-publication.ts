// The result of the latest publication, which the builder shows in a banner.
import { useEffect, useState } from "react";
import { navigate } from "../../routing";
import type { PublishResponse } from "../../api";
import type { BuilderRoute } from "./use-selection";

export interface Publication {
  response: PublishResponse;
  /** The audience whose current members the author chose to include. */
  audienceToEnrol?: string;
}

/** A first publication moves the builder to the journey's own URL. This carries the result there. */
const pending: { publication?: Publication } = {};

export function usePublication({ name, view }: BuilderRoute) {
  const [latest, setLatest] = useState(() =>
    pending.publication?.response.journey === name ? pending.publication : undefined,
  );
  useEffect(() => {
    pending.publication = undefined;
  }, []);
  const show = (next: Publication) => {
    const { journey } = next.response;
    setLatest(next);
    if (name === journey) return;
    pending.publication = next;
    navigate({ page: "builder", name: journey, view }, true);
  };
  return { latest, show, dismiss: () => setLatest(undefined) };
}
