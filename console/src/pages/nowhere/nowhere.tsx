import { Link, type WorkspaceRoute } from "../../routing";
import { buttonClass, EmptyState, Page } from "../../components";

export default function NotFoundPage({ place }: { place: Extract<WorkspaceRoute, { page: "nowhere" }> }) {
  return (
    <Page title="Page not found" named="Page not found">
      <EmptyState
        title={place.path}
        action={
          <Link to={{ page: "home" }} className={buttonClass({ look: "primary" })}>
            Open Home
          </Link>
        }
      >
        The link may be wrong, or from another version of the console.
      </EmptyState>
    </Page>
  );
}
