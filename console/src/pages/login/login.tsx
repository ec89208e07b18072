import { useState } from "react";
import { change, useRead } from "../../api";
import { browserSession, People } from "../../api/access/people";
import { refreshSession } from "../../api/access/session";
import { Button, Notice, Quiet, TextField } from "../../components";
import { bind } from "../../components/submit";
import { Card, Refusal } from "./card";
import { ProviderButtons } from "./provider";
import { usePasswordLogin } from "./second-factor";

export function Login({ expired }: { expired: boolean }) {
  const [email, setEmail] = useState("");
  const [password, setPassword] = useState("");
  const options = useRead(People.method.getLoginOptions, {}, { every: false }).data;
  const atLogin = /^\/login\/?$/.test(location.pathname);
  const returnTo = atLogin ? "/" : location.pathname + location.hash;
  const { submit, busy, error, step } = usePasswordLogin({
    email,
    send: (factor) => change(People.method.login, { email, password, ...factor, ...browserSession() }),
    returnTo,
    resume: atLogin ? undefined : refreshSession,
  });
  if (step) return step;
  return (
    <Card title="Log in">
      {expired && !error && <Notice tone="warn">Your session has ended. Log in to return to your page.</Notice>}
      {!options?.providerOnly && (
        <form onSubmit={submit}>
          <TextField label="Email" inputMode="email" autoComplete="username" required {...bind(email, setEmail)} />
          <TextField
            label="Password"
            type="password"
            autoComplete="current-password"
            required
            {...bind(password, setPassword)}
          />
          <Refusal error={error} />
          <Button type="submit" look="primary" disabled={busy}>
            {busy ? "Logging in…" : "Log in"}
          </Button>
        </form>
      )}
      <ProviderButtons returnTo={returnTo} />
      {options?.emailReset && <a href="/login/forgot">Forgot your password?</a>}
      {options && !options.emailReset && !options.providerOnly && (
        <Quiet>Forgot your password? Ask an administrator to reset it.</Quiet>
      )}
    </Card>
  );
}
