// Shows the code that `sojourn login --browser` asks for.
import { useState } from "react";
import { callWrite } from "../../api";
import { People } from "../../api/access/people";
import { Button, CopyableCommand, Notice, useWrite } from "../../components";
import { LoginCard, LoginError } from "./card";

export function TerminalLogin({ email }: { email: string }) {
  const [code, setCode] = useState<string>();
  const { submit, busy, error } = useWrite(async () =>
    setCode((await callWrite(People.method.createLoginCode, {})).code),
  );
  return (
    <LoginCard title="Log in on the command line">
      <p>
        Continue only if you just ran <code>sojourn login</code> yourself. The command line will act as <b>{email}</b>.
      </p>
      <LoginError error={error} />
      {code === undefined ? (
        <Button look="primary" disabled={busy} onClick={submit}>
          Show code
        </Button>
      ) : (
        <>
          <CopyableCommand what="the code">{code}</CopyableCommand>
          <Notice tone="warn">Paste it into your terminal within 5 minutes. Never give it to anyone else.</Notice>
        </>
      )}
    </LoginCard>
  );
}
