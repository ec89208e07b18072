// Login through an OpenID Connect provider: the buttons that leave for it, and the page that it redirects back to.
import { change, useAnswer, useRead } from "../../api";
import { browserSession, type LoginOption, People } from "../../api/access/people";
import { Button, buttonClass, useWrite, Waiting } from "../../components";
import { type ApiError, Failed, refusal } from "../../format/api-error";
import { Card, Refusal } from "./card";
import style from "./login.module.css";

/** The state kept in session storage while the tab visits the login provider. */
interface Pending {
  secret: string;
  returnTo: string;
  invitation?: string;
}

const key = "pending-login";

type Destination = Omit<Pending, "secret">;

function ProviderButton({ provider, ...destination }: Destination & { provider: LoginOption }) {
  const { submit, busy, error } = useWrite(async () => {
    const { url, secret } = await change(People.method.beginLogin, { provider: provider.name }, 20_000);
    sessionStorage.setItem(key, JSON.stringify({ secret, ...destination } satisfies Pending));
    location.assign(url);
  });
  return (
    <>
      <Button disabled={busy} onClick={submit}>
        Continue with {provider.title}
      </Button>
      <Refusal error={error} />
    </>
  );
}

export function ProviderButtons(destination: Destination) {
  const options = useRead(People.method.getLoginOptions, {}, { every: false }).data;
  const providers = options?.providers ?? [];
  if (providers.length === 0) return null;
  return (
    <>
      {!options?.providerOnly && <p className={style.or}>or</p>}
      {providers.map((provider) => (
        <ProviderButton key={provider.name} provider={provider} {...destination} />
      ))}
    </>
  );
}

const failure = (detail: string): ApiError => ({ ...refusal(detail, ""), detail });

/** Returns the failure, or null once the browser is on its way back to the console. */
async function finish(provider: string): Promise<ApiError | null> {
  const query = new URLSearchParams(location.search);
  history.replaceState(null, "", location.pathname);
  const stored = sessionStorage.getItem(key);
  sessionStorage.removeItem(key);
  if (stored === null) return failure("This login was started in another tab or at another address. Start again here");
  const refused = query.get("error_description") ?? query.get("error");
  if (refused !== null) return failure(`The provider did not log you in: ${refused}`);
  const { secret, returnTo, invitation } = JSON.parse(stored) as Pending;
  const [code, state] = [query.get("code") ?? "", query.get("state") ?? ""];
  try {
    await change(People.method.finishLogin, { provider, secret, code, state, invitation, ...browserSession() }, 30_000);
  } catch (thrown) {
    if (thrown instanceof Failed) return thrown.apiError;
    throw thrown;
  }
  location.replace(location.origin + returnTo);
  return null;
}

/** A code can be redeemed only once, however often the page renders. */
let finishing: Promise<ApiError | null> | undefined;

export function Callback({ provider }: { provider: string }) {
  const error = useAnswer(["finish-login"], () => (finishing ??= finish(provider)), { every: false }).data;
  if (!error) {
    return (
      <Card title="Logging in">
        <Waiting lines={2} />
      </Card>
    );
  }
  return (
    <Card title="Login failed">
      <Refusal error={error} />
      <a className={buttonClass()} href="/login">
        Back to login
      </a>
    </Card>
  );
}
