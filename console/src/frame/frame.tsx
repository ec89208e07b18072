import { Component, type ReactNode, Suspense, useEffect, useRef, useState } from "react";
import { Link, needsOf, type Route, useCan, usePermissions, useRoute, write } from "../address";
import { Announcer, Button, Icon, type IconName, IconButton, Spoken, ErrorBox, Waiting } from "../components";
import { clockSeconds, clockTime, micros } from "../words/times";
import { refusal } from "../words/api-error";
import { useConnection, useRead } from "../api";
import { useIsSample } from "../api/sample";
import { Templates } from "../api/templates";
import { AccountMenu } from "./account-menu";
import style from "./frame.module.css";
import { fetchAhead, pages } from "./pages";
import { NoAccess } from "./permissions";
import { Search } from "./search";
import { useProblems } from "./problems";
import { SavedViews, SaveView } from "./views";
import { WorkspaceStatus } from "./workspace-status";
import { WorkspaceSwitcher } from "./workspace-switcher";

interface Entry {
  to: Route;
  words: string;
  icon: IconName;
  /** Pages that belong to it. */
  pages: Route["page"][];
  /** Of a page that has several: which view it is. */
  has?: (place: Route) => boolean;
}

const isAnalytics = (place: Route) => place.page === "paths" && place.view === "figures";

const entries: Entry[] = [
  { to: { page: "home" }, words: "Home", icon: "home", pages: ["home"] },
  { to: { page: "alerts" }, words: "Alerts", icon: "bell", pages: ["alerts"] },
  {
    to: { page: "paths" },
    words: "Path Finder",
    icon: "paths",
    pages: ["paths", "definitions", "definition", "log-import"],
    has: (place) => !isAnalytics(place),
  },
  {
    to: { page: "analytics" },
    words: "Analytics",
    icon: "figures",
    pages: ["paths", "analytics", "dashboard"],
    has: (place) => place.page !== "paths" || isAnalytics(place),
  },
  {
    to: { page: "journeys" },
    words: "Journeys",
    icon: "journeys",
    pages: ["journeys", "journey", "builder"],
  },
  {
    to: { page: "executions", filter: {}, order: "started", newest: true },
    words: "Records",
    icon: "executions",
    pages: ["executions", "execution", "batches", "records", "export"],
  },
  { to: { page: "customers" }, words: "Customers", icon: "customers", pages: ["customers", "customer", "enrol"] },
  { to: { page: "tasks" }, words: "Tasks", icon: "tasks", pages: ["tasks"] },
  { to: { page: "templates" }, words: "Templates", icon: "email", pages: ["templates", "template"] },
  { to: { page: "inbox" }, words: "Inbox", icon: "inbox", pages: ["inbox"] },
  { to: { page: "suppressions" }, words: "Suppression list", icon: "blocked", pages: ["suppressions"] },
  { to: { page: "catalogue" }, words: "Signals", icon: "signals", pages: ["catalogue", "feed", "signals"] },
  { to: { page: "integrations" }, words: "Integrations", icon: "plug", pages: ["integrations", "hooks"] },
  { to: { page: "cluster" }, words: "Cluster", icon: "cluster", pages: ["cluster"] },
  { to: { page: "settings", part: "me" }, words: "Settings", icon: "settings", pages: ["settings"] },
];

function Navigation({ open, close }: { open: boolean; close: () => void }) {
  const place = useRoute();
  const problems = useProblems(place.workspace);
  const can = usePermissions();
  const inbox = useRead(Templates.method.listInbox, { workspace: place.workspace, limit: 1 }, { every: false }).data;
  return (
    <nav id="navigation" aria-label="Pages" className={`${style.nav} ${open ? style.open : ""}`}>
      <Link to={{ page: "home" }} className={style.brand} onClick={close}>
        <img src="/icon.svg" alt="" />
        Sojourn
      </Link>
      <WorkspaceSwitcher close={close} />
      <ul>
        {entries
          .filter(({ to }) => pages[to.page] && can(needsOf(to)) && (to.page !== "inbox" || inbox?.enabled))
          .map(({ to, words, icon, pages: own, has = () => true }) => (
            <li key={words}>
              <Link to={to} aria-current={own.includes(place.page) && has(place) ? "page" : undefined} onClick={close}>
                <Icon name={icon} />
                {words}
                {problems[to.page] && (
                  <span className={style.dot} title={problems[to.page]}>
                    <Spoken>, {problems[to.page]}</Spoken>
                  </span>
                )}
              </Link>
            </li>
          ))}
      </ul>
      <SavedViews close={close} />
    </nav>
  );
}

/** A page that failed because of a defect of ours. The others go on working. */
class Guard extends Component<{ children: ReactNode }, { error?: unknown }> {
  override state: { error?: unknown } = {};

  static getDerivedStateFromError(error: unknown) {
    return { error };
  }

  override render() {
    if (this.state.error === undefined) return this.props.children;
    const error = {
      ...refusal("This page crashed", "Other pages still work. Please report what you did, along with this message."),
      detail: String(this.state.error),
    };
    return (
      <ErrorBox error={error}>
        <Button small onClick={() => this.setState({ error: undefined })}>
          Reload page
        </Button>
      </ErrorBox>
    );
  }
}

function Heard() {
  const { heardAt, lost } = useConnection();
  if (heardAt === 0) return null;
  const at = micros(heardAt);
  return (
    <span className={lost ? style.lost : undefined}>
      {lost ? `Last updated ${clockTime(at)}` : `Updated ${clockSeconds(at)}`}
    </span>
  );
}

function LostBar() {
  const { heardAt, lost } = useConnection();
  return (
    <div role="status">
      {lost && (
        <div className={style.bar}>
          The server is not responding{heardAt > 0 && ` (last updated ${clockTime(micros(heardAt))})`}. Retrying
          automatically.
        </div>
      )}
    </div>
  );
}

export function Frame() {
  const place = useRoute();
  const [open, setOpen] = useState(false);
  const isSample = useIsSample(place.workspace);
  const main = useRef<HTMLElement>(null);
  const path = write({ ...place, rest: undefined }).split("#")[0];
  const before = useRef(path);
  useEffect(fetchAhead, []);
  useEffect(() => {
    // Another page: a user who uses the keyboard, or hears the page, begins at its top.
    if (before.current !== path) {
      main.current?.focus({ preventScroll: true });
      window.scrollTo(0, 0);
    }
    before.current = path;
  }, [path]);
  useEffect(() => {
    if (!open) return undefined;
    const close = (event: KeyboardEvent) => event.key === "Escape" && setOpen(false);
    window.addEventListener("keydown", close);
    return () => window.removeEventListener("keydown", close);
  }, [open]);
  const Shown = useCan(needsOf(place)) ? (pages[place.page] ?? pages.nowhere) : NoAccess;
  return (
    <div className={style.frame}>
      <a
        className={style.skip}
        href="#main"
        onClick={(event) => {
          event.preventDefault();
          main.current?.focus();
        }}
      >
        Skip to content
      </a>
      <Navigation open={open} close={() => setOpen(false)} />
      <header className={style.top}>
        <div className={style.menu}>
          <IconButton
            icon={open ? "close" : "menu"}
            label="Pages"
            aria-expanded={open}
            aria-controls="navigation"
            onClick={() => setOpen(!open)}
          />
        </div>
        <Search />
        {isSample && <span className={style.sample}>Sample data</span>}
        <div className={style.as}>
          <Heard />
          <SaveView />
          <AccountMenu />
        </div>
      </header>
      <div>
        <LostBar />
        <main id="main" ref={main} tabIndex={-1} className={style.main}>
          <Guard key={path}>
            <Suspense fallback={<Waiting />}>
              <WorkspaceStatus>
                <Shown place={place} />
              </WorkspaceStatus>
            </Suspense>
          </Guard>
        </main>
      </div>
      <Announcer />
    </div>
  );
}
