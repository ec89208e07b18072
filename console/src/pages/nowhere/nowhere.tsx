import { Link, type WorkspaceRoute } from "../../routing";
import { buttonClass, Empty, Page } from "../../components";

export default function Nowhere({ place }: { place: Extract<WorkspaceRoute, { page: "nowhere" }> }) {
  return (
    <Page title="Page not found" named="Page not found">
      <Empty
        title={place.path}
        action={
          <Link to={{ page: "home" }} className={buttonClass({ look: "primary" })}>
            Open Home
          </Link>
        }
      >
        The link may be wrong, or from another version of the console.
      </Empty>
    </Page>
  );
}
