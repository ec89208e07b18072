// Shows a route's page once its code has arrived. `React.lazy` would keep the placeholder for at least 300 ms.
import { createElement, useEffect, useState } from "react";
import { Button, ErrorBox, LoadingSkeleton } from "../components";
import { clientSideError } from "../format/api-error";
import type { WorkspaceRoute } from "../routing";
import { loadedPages, loadPage } from "./pages";

const downloadError = clientSideError(
  "This page could not be downloaded",
  "The server is not responding, or has been upgraded since you opened the console.",
);

/** Needs the page's name as its key. */
export function RoutedPage({ place }: { place: WorkspaceRoute }) {
  const { page } = place;
  const [component, setComponent] = useState(() => loadedPages.get(page));
  const [hasFailed, setHasFailed] = useState(false);
  useEffect(() => {
    loadPage(page).then(
      () => setComponent(() => loadedPages.get(page)),
      () => setHasFailed(true),
    );
  }, [page]);

  if (component) return createElement(component, { place });
  if (!hasFailed) return <LoadingSkeleton />;
  return (
    <ErrorBox error={downloadError}>
      <Button small onClick={() => location.reload()}>
        Reload the console
      </Button>
    </ErrorBox>
  );
}
