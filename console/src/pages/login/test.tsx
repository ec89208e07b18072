// The page that a provider redirects back to after a test login.
import { callWrite, useApiQuery } from "../../api";
import {
  type LoginTest,
  LoginTests,
  takePendingTest,
  type TestedClaim,
  type TestedRule,
} from "../../api/access/login-tests";
import { profileTitle, workspaceTitle } from "../../api/access/people";
import { buttonClass, type Column, CopyableCommand, Notice, MutedText, Table, LoadingSkeleton } from "../../components";
import { type ApiError, OperationError } from "../../format/api-error";
import { LoginCard, LoginError } from "./card";

const redirectedUrl = location.href;
const pendingTest = takePendingTest(redirectedUrl);

const describeGrant = ({ profile, workspace }: { profile: string; workspace: string }) =>
  `${profileTitle(profile)} in ${workspaceTitle(workspace)}`;

const ruleColumns: Column<TestedRule & { key: string }>[] = [
  { key: "rule", title: "Rule", main: true, render: ({ rule }) => rule && `${rule.claim} = ${rule.value}` },
  { key: "access", title: "Grants", render: ({ rule }) => rule && describeGrant(rule) },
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

function LoginTestReport({ test }: { test: LoginTest }) {
  const outcome = test.hasAccount ? "succeed" : `create an account for ${test.email}`;
  const rules = test.rules.map((rule, at) => ({ ...rule, key: String(at) }));
  return (
    <>
      {test.refusal ? (
        <Notice tone="bad">A real login would fail with: “{test.refusal}”.</Notice>
      ) : (
        <Notice tone="good">
          A real login would {outcome}, with {test.grants.map(describeGrant).join(", ")}.
        </Notice>
      )}
      {test.warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          {warning.charAt(0).toUpperCase() + warning.slice(1)}.
        </Notice>
      ))}
      <MutedText>This test created no session or account, and changed nobody’s access.</MutedText>
      {rules.length > 0 && <Table caption="Rules" columns={ruleColumns} rows={rules} keyOf={({ key }) => key} />}
      <Table caption="Claims" columns={claimColumns} rows={test.claims} keyOf={({ name }) => name} />
    </>
  );
}

interface LoginTestOutcome {
  test?: LoginTest;
  error?: ApiError;
}

async function finishTest(provider: string, secret: string): Promise<LoginTestOutcome> {
  history.replaceState(null, "", location.pathname);
  try {
    return { test: await callWrite(LoginTests.method.finish, { provider, secret, redirectedUrl }, 30_000) };
  } catch (thrown) {
    if (thrown instanceof OperationError) return { error: thrown.apiError };
    throw thrown;
  }
}

/** A code can be redeemed only once, however often the page renders. */
let testInProgress: Promise<LoginTestOutcome> | undefined;

function LoginTestResult({ provider, secret, returnTo }: { provider: string; secret: string; returnTo: string }) {
  const outcome = useApiQuery(["login-test"], () => (testInProgress ??= finishTest(provider, secret)), {
    every: false,
  }).data;
  return (
    <LoginCard title={`Test login with ${provider}`} wide>
      {!outcome && <LoadingSkeleton lines={4} />}
      <LoginError error={outcome?.error} />
      {outcome?.test && <LoginTestReport test={outcome.test} />}
      <a className={buttonClass()} href={returnTo}>
        Back to login providers
      </a>
    </LoginCard>
  );
}

export default function TestCallback({ provider }: { provider: string }) {
  if (pendingTest) return <LoginTestResult provider={provider} {...pendingTest} />;
  return (
    <LoginCard title="Finish the test login">
      <p>
        Paste this URL into the terminal where you ran <code>sojourn provider test</code>.
      </p>
      <CopyableCommand what="the URL">{redirectedUrl}</CopyableCommand>
      <Notice tone="warn">Never give it to anyone else. If you didn’t start this test, close the page.</Notice>
    </LoginCard>
  );
}
