import { Suspense } from "react";
import { navigate, Link } from "../../routing";
import { useSession } from "../../api/access/session";
import { EmptyState, Page, Panel, Picker, LoadingSkeleton } from "../../components";
import { SECTION_GROUPS, isAvailable, type SectionProps, SECTIONS } from "./sections";
import style from "./settings.module.css";

export default function SettingsPage({ place }: Pick<SectionProps, "place">) {
  const session = useSession();
  const sections = SECTIONS.filter((section) => isAvailable(section, session, place.workspace));
  const current = sections.find(({ id }) => id === place.part);
  return (
    <Page title="Settings" named={current?.title ?? "Settings"}>
      <div className={style.layout}>
        <nav className={style.menu} aria-label="Settings">
          {SECTION_GROUPS.filter((name) => sections.some(({ group }) => group === name)).map((name) => (
            <div key={name}>
              <p>{name}</p>
              <ul aria-label={name}>
                {sections
                  .filter(({ group }) => group === name)
                  .map(({ id, title }) => (
                    <li key={id}>
                      <Link to={{ page: "settings", part: id }} aria-current={id === place.part ? "page" : undefined}>
                        {title}
                      </Link>
                    </li>
                  ))}
              </ul>
            </div>
          ))}
        </nav>
        <div className={style.picker}>
          <Picker
            label="Settings page"
            placeholder="Choose a page"
            value={place.part}
            options={sections.map(({ id, title, group }) => ({ value: id, label: title, group }))}
            choose={(part) => navigate({ page: "settings", part })}
          />
        </div>
        <div className={style.content}>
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
