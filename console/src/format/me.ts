// The name that is recorded with changes. Without a login, the console asks for it once and keeps it in the browser.
const STORAGE_KEY = "name";

let loginName: string | undefined;

export function setLoginName(name: string | undefined) {
  loginName = name;
}

export function currentUserName(): string {
  if (loginName !== undefined) return loginName;
  try {
    return localStorage.getItem(STORAGE_KEY) ?? "";
  } catch {
    return "";
  }
}

export function setCurrentUserName(name: string) {
  if (loginName !== undefined) return;
  try {
    localStorage.setItem(STORAGE_KEY, name.trim());
  } catch {
    // Storage is turned off, so the user will be asked for their name again.
  }
}
