// An OpenID Connect provider whose every response a test can shape, unlike the conforming one in provider.mjs.
import { constants, createHmac, generateKeyPairSync, type KeyObject, sign } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import { text } from "node:stream/consumers";

export type Json = Record<string, unknown>;

export const clientSecret = "s3cret: with/odd+characters";

export const keys = {
  rsa: generateKeyPairSync("rsa", { modulusLength: 2048 }),
  weak: generateKeyPairSync("rsa", { modulusLength: 1024 }),
  p256: generateKeyPairSync("ec", { namedCurve: "P-256" }),
  p384: generateKeyPairSync("ec", { namedCurve: "P-384" }),
  ed25519: generateKeyPairSync("ed25519"),
};

export const algorithms = ["RS", "PS", "HS"]
  .flatMap((family) => [256, 384, 512].map((bits) => `${family}${bits}`))
  .concat("ES256", "ES384", "EdDSA");

const keyIds: Record<string, keyof typeof keys> = { ES256: "p256", ES384: "p384", EdDSA: "ed25519" };

export const encode = (part: Json) => Buffer.from(JSON.stringify(part)).toString("base64url");

/** Signs a token with the right key for its algorithm, unless `key` is given. */
export function jwt(claims: Json, header: Json = {}, key?: KeyObject | string): string {
  const alg = typeof header.alg === "string" ? header.alg : "RS256";
  const kid = keyIds[alg] ?? "rsa";
  const signed = `${encode({ alg, kid, ...header })}.${encode(claims)}`;
  const hash = `sha${alg.slice(2)}`;
  if (alg === "none") return `${signed}.`;
  if (alg.startsWith("HS") || typeof key === "string") {
    const mac = createHmac(hash, key ?? clientSecret).update(signed);
    return `${signed}.${mac.digest("base64url")}`;
  }
  const pss = { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST };
  const signature = sign(alg === "EdDSA" ? null : hash, Buffer.from(signed), {
    key: key ?? keys[kid].privateKey,
    dsaEncoding: "ieee-p1363",
    ...(alg.startsWith("PS") && pss),
  });
  return `${signed}.${signature.toString("base64url")}`;
}

/** How the next login's responses differ from the usual ones. An undefined value removes a field. */
export interface ResponseOverrides {
  discovery?: Json;
  keySet?: Json;
  tokenResponse?: Json;
  claims?: Json;
  idToken?: (claims: Json) => string;
  /** The user info, or the status with which it fails. */
  info?: Json | number;
  signsInfo?: boolean;
  /** The client secret is accepted only in the request's body. */
  postOnly?: boolean;
}

export class MockProvider {
  shape: ResponseOverrides = {};
  /** The claims that depend on the login: `sub`, `email` and `nonce`. */
  login: Json = {};

  constructor(readonly issuer: string) {}

  handle = async (request: IncomingMessage, response: ServerResponse) => {
    const [status, body] = this.respond(request, new URLSearchParams(await text(request)));
    const isJwt = typeof body === "string";
    response.writeHead(status, { "content-type": isJwt ? "application/jwt" : "application/json; charset=utf-8" });
    response.end(isJwt ? body : JSON.stringify(body));
  };

  private respond(request: IncomingMessage, form: URLSearchParams): [number, Json | string] {
    const { issuer, shape } = this;
    if (request.url === "/token") return this.token(request, form);
    if (request.url === "/keys") {
      const published = Object.entries(keys).map(([kid, key]) => ({ kid, ...key.publicKey.export({ format: "jwk" }) }));
      return [200, shape.keySet ?? { keys: [{ kty: "future", n: 1 }, ...published] }];
    }
    if (request.url === "/userinfo") {
      if (typeof shape.info === "number") return [shape.info, {}];
      const info = { sub: this.login.sub, ...shape.info };
      return [200, shape.signsInfo ? jwt({ iss: issuer, aud: "sojourn", ...info }) : info];
    }
    const discovery = {
      issuer,
      authorization_endpoint: `${issuer}/authorize?policy=login`,
      token_endpoint: `${issuer}/token`,
      userinfo_endpoint: `${issuer}/userinfo`,
      jwks_uri: `${issuer}/keys`,
      id_token_signing_alg_values_supported: [...algorithms, "none"],
      token_endpoint_auth_methods_supported: ["client_secret_basic", "client_secret_post"],
    };
    return [200, { ...discovery, ...shape.discovery }];
  }

  private token(request: IncomingMessage, form: URLSearchParams): [number, Json] {
    const { shape } = this;
    const basic = atob(request.headers.authorization?.slice("Basic ".length) ?? "").replace(":", "=");
    const secret = shape.postOnly ? form.get("client_secret") : new URLSearchParams(basic).get("sojourn");
    if (secret !== clientSecret) return [401, { error: "invalid_client" }];
    const now = Math.floor(Date.now() / 1000);
    const usual = { iss: this.issuer, aud: "sojourn", iat: now, exp: now + 300, groups: ["marketing"] };
    const idToken = (shape.idToken ?? jwt)({ ...usual, ...this.login, ...shape.claims });
    return [200, { access_token: "a", token_type: "Bearer", id_token: idToken, ...shape.tokenResponse }];
  }
}
