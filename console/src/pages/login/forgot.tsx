// Asks for a password reset link.
import { useState } from "react";
import { callWrite } from "../../api";
import { Logins } from "../../api/generated/sojourn/v1/logins_pb";
import { Button, buttonClass, Notice, TextField, useWrite } from "../../components";
import { bindInput } from "../../components/submit";
import { LoginCard, LoginError } from "./card";

export function ForgotPassword() {
  const [email, setEmail] = useState("");
  const { submit, busy, done, error } = useWrite(() => callWrite(Logins.method.requestReset, { email }));
  return (
    <LoginCard title="Reset your password">
      {done ? (
        <Notice tone="good">
          If {email} has an account with a password, it will get a link that works for an hour.
        </Notice>
      ) : (
        <form onSubmit={submit}>
          <TextField label="Email" inputMode="email" autoComplete="username" required {...bindInput(email, setEmail)} />
          <LoginError error={error} />
          <Button type="submit" look="primary" disabled={busy}>
            Send link
          </Button>
        </form>
      )}
      <a className={buttonClass({ look: "quiet" })} href="/login">
        Back to login
      </a>
    </LoginCard>
  );
}
