// The user's theme and row density, stored in this browser.
export type Theme = "system" | "light" | "dark";
export type Density = "normal" | "dense";

function stored(key: string): string | null {
  try {
    return localStorage.getItem(key);
  } catch {
    return null; // storage is switched off: the choice lasts as long as the page
  }
}

function store(key: string, value: string) {
  try {
    localStorage.setItem(key, value);
  } catch {
    // Storage is turned off, so the choice lasts only until the page is reloaded.
  }
}

export function theme(): Theme {
  const value = document.documentElement.dataset.theme ?? stored("theme");
  return value === "light" || value === "dark" ? value : "system";
}

export function setTheme(theme: Theme) {
  store("theme", theme);
  if (theme === "system") delete document.documentElement.dataset.theme;
  else document.documentElement.dataset.theme = theme;
}

export function density(): Density {
  return (document.documentElement.dataset.density ?? stored("density")) === "dense" ? "dense" : "normal";
}

export function setDensity(density: Density) {
  store("density", density);
  if (density === "normal") delete document.documentElement.dataset.density;
  else document.documentElement.dataset.density = density;
}

/** Called once, before anything is shown. */
export function applyLook() {
  setTheme(theme());
  setDensity(density());
}
