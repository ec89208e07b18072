import { Suspense, useEffect } from "react";
import { navigate, Link, parseRoute } from "../../routing";
import { useSession } from "../../api/access/session";
import { EmptyState, Page, Panel, Picker, LoadingSkeleton } from "../../components";
import { isAvailable, menuEntryOf, type Section, type SectionProps, SECTIONS } from "./sections";
import style from "./settings.module.css";

function SectionTabs({ sections, current }: { sections: Section[]; current: Section }) {
  const tabs = sections.filter((section) => menuEntryOf(section) === menuEntryOf(current));
  if (tabs.length < 2) return null;
  return (
    <nav className={style.sectionTabs} aria-label={current.group}>
      {tabs.map(({ id, title }) => (
        <Link key={id} to={{ page: "settings", part: id }} aria-current={id === current.id ? "page" : undefined}>
          {title}
        </Link>
      ))}
    </nav>
  );
}

export default function SettingsPage({ place }: Pick<SectionProps, "place">) {
  const session = useSession();
  const sections = SECTIONS.filter((section) => isAvailable(section, session, place.workspace));
  const current = sections.find(({ id }) => id === place.part);
  const firstTabOf = (section: Section) => sections.find((other) => menuEntryOf(other) === menuEntryOf(section));
  const entries = sections.filter((section) => section === firstTabOf(section));
  const currentEntry = current && firstTabOf(current);

  // Replaces the URL of a section that has moved.
  useEffect(() => {
    if (location.pathname.includes("/settings/")) navigate(parseRoute(location.pathname, location.hash), true);
  }, []);

  return (
    <Page title="Settings" named={current?.title ?? "Settings"}>
      <div className={style.layout}>
        <nav className={style.menu} aria-label="Settings">
          <ul>
            {entries.map((entry) => (
              <li key={entry.id}>
                <Link
                  to={{ page: "settings", part: entry.id }}
                  aria-current={entry === currentEntry ? "page" : undefined}
                >
                  {menuEntryOf(entry)}
                </Link>
              </li>
            ))}
          </ul>
        </nav>
        <div className={style.picker}>
          <Picker
            label="Settings page"
            placeholder="Choose a page"
            value={currentEntry?.id ?? place.part}
            options={entries.map((entry) => ({ value: entry.id, label: menuEntryOf(entry) }))}
            choose={(part) => navigate({ page: "settings", part })}
          />
        </div>
        <div className={style.content}>
          {current && <SectionTabs sections={sections} current={current} />}
          {current ? (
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
        </div>
      </div>
    </Page>
  );
}
