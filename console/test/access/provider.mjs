// An OpenID Connect provider on loopback, for the browser tests and chaos-tests/tests/chaos/access/single_sign_on.rs.
//
//   node provider.mjs REDIRECT_URL
//
// It prints its issuer URL and runs until its standard input closes. Its client is `sojourn`, with the secret `s3cret`.
// POST /test/account takes the claims of whoever logs in next, as JSON. POST /test/visit takes a login URL, follows it as a
// browser would, and responds with the URL that it is sent back to.
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { json, text } from "node:stream/consumers";
import { Provider } from "oidc-provider";

// The library logs notices, which must not be mistaken for the issuer.
console.info = console.error;

const server = createServer().listen(0, "127.0.0.1");
await once(server, "listening");
const issuer = `http://127.0.0.1:${server.address().port}`;
let account = { sub: "nobody" };

const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
const provider = new Provider(issuer, {
  clients: [{ client_id: "sojourn", client_secret: "s3cret", redirect_uris: [process.argv[2]] }],
  jwks: { keys: [privateKey.export({ format: "jwk" })] },
  cookies: { keys: ["test"] },
  pkce: { required: () => true },
  claims: { email: ["email", "email_verified"], profile: ["name"], groups: ["groups", "realm"] },
  features: { devInteractions: { enabled: false } },
  ttl: { AccessToken: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
  findAccount: (_, accountId) => ({ accountId, claims: () => account }),
});

async function consent(request, response) {
  const { params } = await provider.interactionDetails(request, response);
  const grant = new provider.Grant({ accountId: account.sub, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  const result = { login: { accountId: account.sub }, consent: { grantId: await grant.save() } };
  await provider.interactionFinished(request, response, result);
}

async function followRedirects(url, cookies = []) {
  if (!url.startsWith(`${issuer}/`)) return url;
  const response = await fetch(url, { redirect: "manual", headers: { cookie: cookies.join("; ") } });
  const next = response.headers.get("location");
  if (next === null) return `status ${response.status}: ${await response.text()}`;
  const received = response.headers.getSetCookie().map((cookie) => cookie.split(";")[0]);
  return followRedirects(new URL(next, url).href, [...received, ...cookies]);
}

const handleProviderRequest = provider.callback();
server.on("request", async (request, response) => {
  if (request.url === "/test/account") {
    account = await json(request);
    response.end();
  } else if (request.url === "/test/visit") response.end(await followRedirects(await text(request)));
  else if (request.url.startsWith("/interaction/")) await consent(request, response);
  else await handleProviderRequest(request, response);
});

process.stdin.on("end", () => process.exit()).resume();
console.log(issuer);
