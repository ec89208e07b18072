import { expect, test } from "vitest";
import { parseCredentialSpecs } from "./endpoint-credentials";

test.each([
  ["", "url"],
  ["auth: { header: { name: X-Key } }\noperations: { unfinished", "token url"],
  ["auth: { basic: { username: api } }", "password url"],
  ['auth:\n  basic:\n    password: ""', "username url"],
  ["auth:\n  basic:", "username password url"],
  ["auth: { oauth2: { client_id: a, header: X-Token } }", "client_secret refresh_token url"],
  ['{"auth": {"oauth2": {"grant": "jwt_bearer"}}}', "private_key url"],
])("the endpoint definition %j requires the credentials %s", (definition, expected) => {
  expect(parseCredentialSpecs(definition).map(({ name }) => name)).toEqual(expected.split(" "));
});
