// The page that a provider redirects back to after a test login.
import { change, useAnswer } from "../../api";
import {
  type LoginTest,
  LoginTests,
  takePendingTest,
  type TestedClaim,
  type TestedRule,
} from "../../api/access/login-tests";
import { profileTitle, workspaceTitle } from "../../api/access/people";
import { buttonClass, type Column, Command, Notice, Quiet, Table, Waiting } from "../../components";
import { type ApiError, Failed } from "../../format/api-error";
import { Card, Refusal } from "./card";

const redirectedUrl = location.href;
const pending = takePendingTest(redirectedUrl);

const access = ({ profile, workspace }: { profile: string; workspace: string }) =>
  `${profileTitle(profile)} in ${workspaceTitle(workspace)}`;

const ruleColumns: Column<TestedRule & { key: string }>[] = [
  { key: "rule", title: "Rule", main: true, render: ({ rule }) => rule && `${rule.claim} = ${rule.value}` },
  { key: "access", title: "Grants", render: ({ rule }) => rule && access(rule) },
  {
    key: "matches",
    title: "Matches",
    render: ({ matches, note }) => (matches ? `Yes${note && `, but ${note}`}` : `No: ${note}`),
  },
];

const claimColumns: Column<TestedClaim>[] = [
  { key: "name", title: "Claim", main: true, render: ({ name }) => name },
  { key: "value", title: "Value", render: ({ json }) => <code>{json}</code> },
  { key: "source", title: "Source", render: ({ fromUserInfo }) => (fromUserInfo ? "User info" : "ID token") },
];

function Report({ test }: { test: LoginTest }) {
  const outcome = test.hasAccount ? "succeed" : `create an account for ${test.email}`;
  const rules = test.rules.map((rule, at) => ({ ...rule, key: String(at) }));
  return (
    <>
      {test.refusal ? (
        <Notice tone="bad">A real login would fail with: “{test.refusal}”.</Notice>
      ) : (
        <Notice tone="good">
          A real login would {outcome}, with {test.grants.map(access).join(", ")}.
        </Notice>
      )}
      {test.warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          {warning.charAt(0).toUpperCase() + warning.slice(1)}.
        </Notice>
      ))}
      <Quiet>This test created no session or account, and changed nobody’s access.</Quiet>
      {rules.length > 0 && <Table caption="Rules" columns={ruleColumns} rows={rules} keyOf={({ key }) => key} />}
      <Table caption="Claims" columns={claimColumns} rows={test.claims} keyOf={({ name }) => name} />
    </>
  );
}

interface Outcome {
  test?: LoginTest;
  error?: ApiError;
}

async function finish(provider: string, secret: string): Promise<Outcome> {
  history.replaceState(null, "", location.pathname);
  try {
    return { test: await change(LoginTests.method.finish, { provider, secret, redirectedUrl }, 30_000) };
  } catch (thrown) {
    if (thrown instanceof Failed) return { error: thrown.apiError };
    throw thrown;
  }
}

/** A code can be redeemed only once, however often the page renders. */
let finishing: Promise<Outcome> | undefined;

function Result({ provider, secret, returnTo }: { provider: string; secret: string; returnTo: string }) {
  const outcome = useAnswer(["login-test"], () => (finishing ??= finish(provider, secret)), { every: false }).data;
  return (
    <Card title={`Test login with ${provider}`} wide>
      {!outcome && <Waiting lines={4} />}
      <Refusal error={outcome?.error} />
      {outcome?.test && <Report test={outcome.test} />}
      <a className={buttonClass()} href={returnTo}>
        Back to login providers
      </a>
    </Card>
  );
}

export default function TestCallback({ provider }: { provider: string }) {
  if (pending) return <Result provider={provider} {...pending} />;
  return (
    <Card title="Finish the test login">
      <p>
        Paste this URL into the terminal where you ran <code>sojourn provider test</code>.
      </p>
      <Command what="the URL">{redirectedUrl}</Command>
      <Notice tone="warn">Never give it to anyone else. If you didn’t start this test, close the page.</Notice>
    </Card>
  );
}
