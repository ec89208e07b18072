// The user's theme and row density, stored in this browser.
export type Theme = "system" | "light" | "dark";
export type Density = "normal" | "dense";

export function readSetting(key: string): string | null {
  try {
    return localStorage.getItem(key);
  } catch {
    return null; // storage is switched off: the choice lasts as long as the page
  }
}

export function storeSetting(key: string, value: string) {
  try {
    localStorage.setItem(key, value);
  } catch {
    // Storage is turned off, so the choice lasts only until the page is reloaded.
  }
}

export function currentTheme(): Theme {
  const value = document.documentElement.dataset.theme ?? readSetting("theme");
  return value === "light" || value === "dark" ? value : "system";
}

export function setTheme(theme: Theme) {
  storeSetting("theme", theme);
  if (theme === "system") delete document.documentElement.dataset.theme;
  else document.documentElement.dataset.theme = theme;
}

export function currentDensity(): Density {
  return (document.documentElement.dataset.density ?? readSetting("density")) === "dense" ? "dense" : "normal";
}

export function setDensity(density: Density) {
  storeSetting("density", density);
  if (density === "normal") delete document.documentElement.dataset.density;
  else document.documentElement.dataset.density = density;
}

/** Called once, before anything is shown. */
export function applyAppearance() {
  setTheme(currentTheme());
  setDensity(currentDensity());
}
