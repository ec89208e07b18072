// Logins with the responses that real providers send, and with tokens that must be refused. These tests need no browser.
import { execFile } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { afterAll, expect, test } from "vitest";
import { LoginTests } from "../../src/api/access/login-tests";
import { People } from "../../src/api/access/people";
import {
  algorithms,
  clientSecret,
  encode,
  type Json,
  jwt,
  keys,
  MockProvider,
  type ResponseOverrides,
} from "./mock-provider";
import { createSelfSignedCertificate } from "../support/proxy";
import { binary, startProductionServer } from "../support/server";

async function listen(server: Server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const folder = mkdtempSync(join(tmpdir(), "sojourn-providers-"));
const httpServer = createServer();
const provider = new MockProvider(await listen(httpServer));
httpServer.on("request", provider.handle);

// Nothing listens on this provider's port. Only the outgoing proxy's tunnels lead to it.
const remoteProvider = new MockProvider("https://localhost:1");
const tlsServer = createTlsServer(createSelfSignedCertificate(folder), remoteProvider.handle);
const outgoingProxy = createServer((_, response) => response.writeHead(502).end());
outgoingProxy.on("connect", (_, socket) => {
  socket.write("HTTP/1.1 200 OK\r\n\r\n");
  tlsServer.emit("connection", socket);
});
const outgoingUrl = await listen(outgoingProxy);

const env = {
  CLIENT_SECRET: clientSecret,
  SSL_CERT_FILE: join(folder, "cert.pem"),
  ...Object.fromEntries(["HTTPS_PROXY", "HTTP_PROXY"].map((name) => [name, outgoingUrl])),
  NO_PROXY: "unused.example",
};
const sojourn = await startProductionServer(join(folder, "data"), env, "--bootstrap", "--shards", "1");
const transport = createGrpcWebTransport({ baseUrl: sojourn.url, defaultTimeoutMs: 30_000 });
const people = createClient(People, transport);
const loginTests = createClient(LoginTests, transport);

afterAll(async () => {
  await sojourn.stop();
  httpServer.close();
  outgoingProxy.close();
  rmSync(folder, { recursive: true });
});

interface Settings {
  /** The claim of the only rule, whose value is `marketing`. */
  claim?: string;
  emailClaim?: string;
  trustedAudiences?: string[];
}

async function configure({ claim = "groups", ...settings }: Settings = {}, mock = provider) {
  mock.shape = {};
  const rules = [{ claim, value: "marketing", workspace: "default", profile: "standard" }];
  const client = { name: "sso", issuer: mock.issuer, clientId: "sojourn", secretEnv: "CLIENT_SECRET" };
  await people.putProvider({ provider: { ...client, ...settings, rules } });
}

/** Does the provider's part of a login as `sub`, and returns what it would redirect the browser with. */
function authorize(url: string, sub: string, shape: ResponseOverrides, mock = provider) {
  const query = new URL(url).searchParams;
  mock.shape = shape;
  mock.login = { sub, email: `${sub}@example.com`, nonce: query.get("nonce") };
  const redirect = { code: "c", state: query.get("state") ?? "" };
  return { ...redirect, redirectedUrl: `${query.get("redirect_uri")}?${new URLSearchParams(redirect)}` };
}

async function logIn(sub: string, shape: ResponseOverrides = {}, mock = provider) {
  const { url, secret } = await people.beginLogin({ provider: "sso" });
  const { code, state } = authorize(url, sub, shape, mock);
  return (await people.finishLogin({ provider: "sso", secret, code, state })).person;
}

async function testLogin(sub: string, shape: ResponseOverrides = {}) {
  const { url, secret } = await loginTests.begin({ provider: "sso" });
  return loginTests.finish({ provider: "sso", secret, redirectedUrl: authorize(url, sub, shape).redirectedUrl });
}

const accounts = async () => (await people.list({ workspace: "*" })).people.map(({ email }) => email);
const secondsFromNow = (seconds: number) => Date.now() / 1000 + seconds;
const responseSignedWith = (header: Json, key?: Parameters<typeof jwt>[2]): ResponseOverrides => ({
  idToken: (claims) => jwt(claims, header, key),
});
const withoutEmailOrGroups = { email: undefined, groups: undefined };
const rolesClaim = "urn:zitadel:iam:org:project:roles";

const acceptedResponses: Record<string, ResponseOverrides & Settings> = {
  auth0: {
    claim: "https://example.com/roles",
    claims: { updated_at: "2026-03-02T10:59:07.841Z", "https://example.com/roles": ["marketing"] },
  },
  cognito: {
    claim: "cognito:groups",
    claims: { email: undefined, "cognito:groups": ["marketing"], token_use: "id" },
    info: { email: "cognito@example.com", email_verified: "true", phone_number_verified: "false", address: "{}" },
  },
  zitadel: {
    claim: rolesClaim,
    trustedAudiences: ["2310"],
    claims: { ...withoutEmailOrGroups, aud: ["sojourn", "2310"], azp: "sojourn" },
    info: { email: "zitadel@example.com", locale: null, [rolesClaim]: { marketing: { 2019: "acme.example" } } },
  },
  entra: {
    emailClaim: "preferred_username",
    claims: { email: undefined, preferred_username: "Entra@example.com", nbf: secondsFromNow(-300) },
    tokenResponse: { expires_in: "3599", expires_on: "1772449147" },
  },
  adfs: {
    claim: "role",
    emailClaim: "upn",
    claims: {
      ...withoutEmailOrGroups,
      upn: "adfs@example.com",
      role: "marketing",
      auth_time: "2026-03-02T10:59:07.841Z",
    },
    tokenResponse: { token_type: "bearer" },
    info: 401,
    ...responseSignedWith({ kid: undefined, x5t: "thumbprint", typ: "JWT" }),
  },
  google: { claim: "hd", claims: { iss: new URL(provider.issuer).host, azp: "sojourn", hd: "marketing" } },
  okta: {
    claims: withoutEmailOrGroups,
    info: { email: "okta@example.com", email_verified: true, groups: ["Everyone", "marketing"] },
  },
  keycloak: {
    claim: "realm_access.roles",
    claims: { typ: "ID", nbf: 0 },
    info: { realm_access: { roles: ["marketing"] } },
    signsInfo: true,
  },
  authentik: { keySet: {}, ...responseSignedWith({ alg: "HS256", kid: undefined }) },
  gitlab: { claims: { groups: undefined, groups_direct: [], sub_legacy: "9f" }, info: { groups: ["marketing"] } },
  onelogin: { postOnly: true, claims: { updated_at: "2026-03-02T10:59:07Z", name: null, groups: "marketing" } },
  late: { idToken: (claims) => jwt({ ...claims, exp: secondsFromNow(-10), iat: secondsFromNow(30) }) },
  ...Object.fromEntries(algorithms.map((alg) => [alg.toLowerCase(), responseSignedWith({ alg })])),
};

test("login accepts the responses of common identity providers and every supported signing algorithm", async () => {
  for (const [name, { claim, emailClaim, trustedAudiences, ...shape }] of Object.entries(acceptedResponses)) {
    await configure({ claim, emailClaim, trustedAudiences });
    await expect(logIn(name, shape), `${name}`).resolves.toMatchObject({
      email: `${name}@example.com`,
      grants: [{ workspace: "default", profile: "standard" }],
    });
  }
});

test("invalid identity provider responses are rejected, and a test login shows the reason", async () => {
  const stranger = generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey;
  const publicKey = String(keys.rsa.publicKey.export({ format: "pem", type: "spki" }));
  const forEncryption = { keys: [{ ...keys.rsa.publicKey.export({ format: "jwk" }), kid: "rsa", use: "enc" }] };
  const tamperedToken = (claims: Json) => jwt(claims).replace(encode(claims), encode({ ...claims, sub: "okta" }));
  const invalid: [string, ResponseOverrides][] = [
    ["signature", responseSignedWith({ alg: "none" })],
    ["signature", responseSignedWith({ alg: "ES256" }, stranger)],
    ["signature", responseSignedWith({ alg: "HS256" }, publicKey)],
    ["signature", responseSignedWith({ alg: "HS256" }, "")],
    ["signature", responseSignedWith({ kid: "p256" })],
    ["signature", { keySet: forEncryption }],
    ["signature", { idToken: tamperedToken }],
    ["2048 bits", responseSignedWith({ kid: "weak" }, keys.weak.privateKey)],
    [
      "algorithm",
      { ...responseSignedWith({ alg: "HS256" }), discovery: { id_token_signing_alg_values_supported: ["RS256"] } },
    ],
    ["extension", responseSignedWith({ crit: ["b64"], b64: true })],
    ["at+jwt", responseSignedWith({ typ: "at+jwt" })],
    ["encrypted", { idToken: () => "a.b.c.d.e" }],
    ["no ID token", { tokenResponse: { id_token: undefined } }],
    ["its issuer is", { claims: { iss: `${provider.issuer}/other` } }],
    ["must match exactly", { discovery: { issuer: `${provider.issuer}/` } }],
    ["is meant for", { claims: { aud: "trusted" } }],
    ["is meant for", { claims: { aud: [] } }],
    ['also meant for "other"', { claims: { aud: ["sojourn", "other"], azp: "sojourn" } }],
    ["issued to", { claims: { aud: ["sojourn", "trusted"], azp: "trusted" } }],
    ["nonce", { claims: { nonce: "another" } }],
    ["expired", { claims: { exp: secondsFromNow(-90) } }],
    ["not valid for another", { claims: { nbf: secondsFromNow(3_600) } }],
    ["`exp`", { claims: { exp: "never" } }],
    ["`sub`", { claims: { sub: "" } }],
    [
      "different subject",
      { claims: withoutEmailOrGroups, info: { sub: "okta", email: "eve@example.com", groups: ["marketing"] } },
    ],
    ...["iss", "aud", "exp", "iat", "nonce", "sub"].map((name): [string, ResponseOverrides] => [
      `\`${name}\``,
      { claims: { [name]: undefined } },
    ]),
  ];
  await configure({ trustedAudiences: ["trusted"] });
  for (const [why, shape] of invalid) {
    await expect(logIn("eve", shape), `${why}`).rejects.toThrow("did not confirm the login");
    provider.shape = {};
    await expect(testLogin("eve", shape)).rejects.toThrow(why);
    provider.shape = {};
  }
  for (const shape of [
    ...[false, "false", "False", 0].map((verified) => ({ claims: { email_verified: verified } })),
    {
      claims: { ...withoutEmailOrGroups, email_verified: true },
      info: { email: "eve@example.com", email_verified: "false" },
    },
    { claims: { email: undefined, preferred_username: "eve@example.com" } },
  ])
    await expect(logIn("eve", shape)).rejects.toThrow("verified email address");
  expect(await accounts()).not.toContain("eve@example.com");
});

test("a provider's access rules do not match an unverified email address", async () => {
  await configure();
  const email = "kim@example.com";
  const rules = [
    { claim: "groups", value: "marketing", workspace: "default", profile: "viewer" },
    { claim: "email", value: email, workspace: "default", profile: "admin" },
  ];
  const client = { name: "sso", issuer: provider.issuer, clientId: "sojourn", secretEnv: "CLIENT_SECRET" };
  await people.putProvider({ provider: { ...client, rules } });
  expect(await logIn("kim")).toMatchObject({ grants: [{ profile: "admin" }] });
  await logIn("bo");

  const onlyInUserInfo = { claims: { email, email_verified: undefined }, info: { email_verified: false } };
  expect(await logIn("bo", onlyInUserInfo)).toMatchObject({ grants: [{ profile: "viewer" }] });
  const unverified = { claims: { email, email_verified: false } };
  expect(await logIn("bo", unverified)).toMatchObject({ email: "bo@example.com", grants: [{ profile: "viewer" }] });
  expect(await testLogin("bo", unverified)).toMatchObject({
    rules: [{ matches: true }, { matches: false, note: expect.stringContaining("not verified") }],
  });
});

test("a failed user info request does not revoke access, and a token with too many groups gets an explanation", async () => {
  await configure();
  await logIn("una");
  await expect(logIn("una", { claims: { email: undefined }, info: 500 })).resolves.toBeDefined();
  await expect(logIn("una", { claims: { groups: undefined }, info: 503 })).rejects.toThrow("did not confirm");
  expect((await people.get({ workspace: "default", person: "una@example.com" })).grants).toHaveLength(1);

  const overage = { claims: { groups: undefined, _claim_names: { groups: "src1" } }, info: 403 };
  await expect(logIn("olaf", overage)).rejects.toThrow("you are in too many");
  expect(await testLogin("olaf", overage)).toMatchObject({
    warnings: [expect.stringContaining("403"), expect.stringContaining("more than 200 groups")],
    rules: [{ matches: false, note: "the provider did not send this claim" }],
  });
});

test("a test login changes no account and cannot be used to start a session", async () => {
  await configure();
  const command = execFile(binary(), ["--server", sojourn.url, "--deadline", "30s", "provider", "test", "sso"]);
  let printed = "";
  command.stdout?.on("data", (text) => (printed += String(text)));
  if (!command.stderr) throw new Error("the command has no stderr");
  createInterface(command.stderr).on("line", (line) => {
    if (line.startsWith("http")) command.stdin?.end(authorize(line, "tess", { info: { team: "web" } }).redirectedUrl);
  });
  expect(await once(command, "close")).toEqual([0, null]);
  expect(printed).toMatch(/^team +user info +"web"$/m);
  expect(printed).toMatch(/^groups=marketing:default:standard +yes/m);
  expect(printed).toContain("would create an account for tess@example.com, with standard in default");

  const { warnings } = await testLogin("tess", { info: { email_verified: false } });
  expect(warnings).toEqual([expect.stringContaining("unverified")]);

  await logIn("kai");
  const refused = await testLogin("kai", { claims: { groups: ["sales"] } });
  expect(refused).toMatchObject({ hasAccount: true, grants: [], refusal: expect.stringContaining("no access") });
  expect((await people.get({ workspace: "default", person: "kai@example.com" })).grants).toHaveLength(1);

  const { url, secret } = await loginTests.begin({ provider: "sso" });
  const { code, state } = authorize(url, "tess", {});
  await expect(people.finishLogin({ provider: "sso", secret, code, state })).rejects.toThrow("not started in this");
  expect(await accounts()).not.toContain("tess@example.com");
});

test("HTTPS requests to a provider go through HTTPS_PROXY", async () => {
  await configure({}, remoteProvider);
  expect(await logIn("pia", {}, remoteProvider)).toMatchObject({ email: "pia@example.com" });
});
