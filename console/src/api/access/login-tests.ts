// Test logins. A test's secret is kept in session storage while the tab visits the login provider.
import { callWrite } from "../core/client";
import { LoginTests } from "../generated/sojourn/v1/login_tests_pb";

export * from "../generated/sojourn/v1/login_tests_pb";

interface PendingLoginTest {
  secret: string;
  returnTo: string;
}

const storageKeyFor = (url: string) => `login-test:${new URL(url).searchParams.get("state")}`;

/** Leaves for the provider's login page. */
export async function startLoginTest(provider: string) {
  const { url, secret } = await callWrite(LoginTests.method.begin, { provider }, 20_000);
  sessionStorage.setItem(
    storageKeyFor(url),
    JSON.stringify({ secret, returnTo: location.pathname } satisfies PendingLoginTest),
  );
  location.assign(url);
}

/** Returns and forgets the test that a redirect belongs to, if this tab started it. */
export function takePendingTest(redirectedUrl: string): PendingLoginTest | undefined {
  const stored = sessionStorage.getItem(storageKeyFor(redirectedUrl));
  sessionStorage.removeItem(storageKeyFor(redirectedUrl));
  return stored === null ? undefined : (JSON.parse(stored) as PendingLoginTest);
}
