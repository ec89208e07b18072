import { Suspense, useEffect } from "react";
import { navigate, parseRoute } from "../../routing";
import { EmptyState, Page, Panel, LoadingSkeleton } from "../../components";
import { SettingsLayout, useSections } from "./layout";
import type { SectionProps } from "./sections";

export default function SettingsPage({ place }: Pick<SectionProps, "place">) {
  const { current } = useSections();

  // Replaces the URL of a section that has moved.
  useEffect(() => {
    if (location.pathname.includes("/settings/")) navigate(parseRoute(location.pathname, location.hash), true);
  }, []);

  return (
    <Page title="Settings" named={current?.title ?? "Settings"}>
      <SettingsLayout>
        {current?.page ? (
          <Suspense fallback={<LoadingSkeleton />}>
            <current.page place={place} workspace={place.workspace} />
          </Suspense>
        ) : (
          <Panel>
            <EmptyState title="You don’t have access to these settings">
              An administrator can give you access.
            </EmptyState>
          </Panel>
        )}
      </SettingsLayout>
    </Page>
  );
}
