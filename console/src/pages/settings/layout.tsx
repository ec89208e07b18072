// The menu and the tabs of Settings, around one of its sections.
import type { ComponentType, ReactNode } from "react";
import { useSession } from "../../api/access/session";
import { Picker } from "../../components";
import { ContentLayoutContext } from "../../components/page";
import { Link, navigate, useRoute } from "../../routing";
import { isAvailable, menuEntryOf, routeOf, type Section, SECTIONS } from "./sections";
import style from "./settings.module.css";

/** The sections that the user may open, and the one that the address names. */
export function useSections() {
  const route = useRoute();
  const session = useSession();
  const sections = SECTIONS.filter((section) => isAvailable(section, session, route.workspace));
  const currentId = route.page === "settings" ? route.part : route.page;
  return { sections, current: sections.find(({ id }) => id === currentId) };
}

function SectionTabs({ sections, current }: { sections: Section[]; current: Section }) {
  const tabs = sections.filter((section) => menuEntryOf(section) === menuEntryOf(current));
  if (tabs.length < 2) return null;
  return (
    <nav className={style.sectionTabs} aria-label={current.group}>
      {tabs.map((tab) => (
        <Link key={tab.id} to={routeOf(tab)} aria-current={tab === current ? "page" : undefined}>
          {tab.title}
        </Link>
      ))}
    </nav>
  );
}

export function SettingsLayout({ children }: { children: ReactNode }) {
  const { sections, current } = useSections();
  const firstTabOf = (section: Section) => sections.find((other) => menuEntryOf(other) === menuEntryOf(section));
  const entries = sections.filter((section) => section === firstTabOf(section));
  const currentEntry = current && firstTabOf(current);
  const open = (id: string) => {
    const entry = entries.find((one) => one.id === id);
    if (entry) navigate(routeOf(entry));
  };

  return (
    <div className={style.layout}>
      <nav className={style.menu} aria-label="Settings">
        <ul>
          {entries.map((entry) => (
            <li key={entry.id}>
              <Link to={routeOf(entry)} aria-current={entry === currentEntry ? "page" : undefined}>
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
          value={currentEntry?.id ?? ""}
          options={entries.map((entry) => ({ value: entry.id, label: menuEntryOf(entry) }))}
          choose={open}
        />
      </div>
      <div className={style.content}>
        {current && <SectionTabs sections={sections} current={current} />}
        {children}
      </div>
    </div>
  );
}

const inSettingsLayout = (content: ReactNode) => <SettingsLayout>{content}</SettingsLayout>;

export function withSettingsLayout<Props extends object>(SectionPage: ComponentType<Props>) {
  return function PageInSettings(props: Props) {
    return (
      <ContentLayoutContext value={inSettingsLayout}>
        <SectionPage {...props} />
      </ContentLayoutContext>
    );
  };
}
