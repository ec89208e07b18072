// The current route, and link components. They ensure that a link leads to a console page or an http(s) URL.
import { type AnchorHTMLAttributes, type MouseEvent, type ReactNode, useMemo, useSyncExternalStore } from "react";
import { requiredPermission, useCan } from "./access";
import { isHeldBack } from "./leave-guard";
import { defaultWorkspace, type Route, type WorkspaceRoute, parseRoute, formatRoute } from "./route";

const ADDRESS_CHANGED_EVENT = "sojourn:address";

function subscribeToAddress(listener: () => void) {
  window.addEventListener("popstate", listener);
  window.addEventListener("hashchange", listener);
  window.addEventListener(ADDRESS_CHANGED_EVENT, listener);
  return () => {
    window.removeEventListener("popstate", listener);
    window.removeEventListener("hashchange", listener);
    window.removeEventListener(ADDRESS_CHANGED_EVENT, listener);
  };
}

// Cluster URLs name no workspace, so the last one is remembered for links back to workspace pages.
let lastWorkspace = defaultWorkspace;

/** Sets the workspace that the cluster's pages link back to, before any other page has been shown. */
export function setFallbackWorkspace(name: string) {
  lastWorkspace = name;
}

function resolveRoute(path: string, hash: string): WorkspaceRoute {
  const place = parseRoute(path, hash);
  if (place.page === "cluster") return { ...place, workspace: lastWorkspace };
  lastWorkspace = place.workspace;
  return place;
}

const currentAddress = () => `${location.pathname}${location.hash}`;

/** The address of the page on screen. After Back or Forward, the browser's address is ahead of it. */
let shownAddress = "";
/** The URL of a move through the history that was undone, and whose `hashchange` event is still to come. */
let undoneUrl: string | undefined;
let isMoveConfirmed = false;

/** A move through the history cannot be cancelled, so it is undone. Its target is then one step back. */
function guardHistoryMove() {
  const confirm = () => {
    isMoveConfirmed = true;
    history.back();
  };
  const isUndone = !isMoveConfirmed && isHeldBack(parseRoute(location.pathname, location.hash), confirm);
  undoneUrl = isUndone ? location.href : undefined;
  isMoveConfirmed = false;
  if (isUndone) history.pushState(null, "", shownAddress);
  shownAddress = currentAddress();
}

/** Call it before the first render, so that its listeners run before those of the pages. */
export function installHistoryGuard() {
  shownAddress = currentAddress();
  window.addEventListener("popstate", guardHistoryMove);
  window.addEventListener("hashchange", (event) => event.newURL === undoneUrl && event.stopImmediatePropagation());
}

export function useRoute(): WorkspaceRoute {
  const here = useSyncExternalStore(subscribeToAddress, currentAddress, () => "/");
  return useMemo(() => {
    const cut = here.indexOf("#");
    return cut < 0 ? resolveRoute(here, "") : resolveRoute(here.slice(0, cut), here.slice(cut));
  }, [here]);
}

/**
 * Navigates to a route, unless an editor with unsaved work holds that back. `replace` adds no history entry and is never
 * held back, which suits changes within a page.
 */
export function navigate(place: Route & { workspace?: string; rest?: WorkspaceRoute["rest"] }, replace = false) {
  const route = { workspace: lastWorkspace, ...place };
  const target = formatRoute(route);
  if (target === currentAddress()) return;

  const proceed = () => {
    if (replace) history.replaceState(null, "", target);
    else history.pushState(null, "", target);
    shownAddress = target;
    window.dispatchEvent(new Event(ADDRESS_CHANGED_EVENT));
  };
  if (replace || !isHeldBack(route, proceed)) proceed();
}

type LinkProps = Omit<AnchorHTMLAttributes<HTMLAnchorElement>, "href"> & { to: Route; children: ReactNode };

/** If the user may not open the page, a link in running text becomes plain text, and a styled one is left out. */
export function Link({ to, onClick, children, ...others }: LinkProps) {
  const { workspace } = useRoute();
  const allowed = useCan(requiredPermission(to));
  if (!allowed) return others.className && others.className !== "plain-link" ? null : <span>{children}</span>;
  const handleClick = (event: MouseEvent<HTMLAnchorElement>) => {
    onClick?.(event);
    const plain = event.button === 0 && !event.metaKey && !event.ctrlKey && !event.shiftKey && !event.altKey;
    if (event.defaultPrevented || !plain) return;
    event.preventDefault();
    navigate({ workspace, ...to });
  };
  return (
    <a {...others} href={formatRoute({ workspace, ...to })} onClick={handleClick}>
      {children}
    </a>
  );
}

/** Renders an untrusted URL as a link if it is http(s), and otherwise as text. */
export function ExternalLink({ url, children = url }: { url: string; children?: ReactNode }) {
  const safe = /^https?:\/\//i.test(url) && URL.canParse(url);
  return safe ? (
    <a href={url} target="_blank" rel="noreferrer">
      {children}
    </a>
  ) : (
    <span>{url}</span>
  );
}
