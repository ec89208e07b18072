import { useState } from "react";
import { change } from "../../api";
import { browserSession, People } from "../../api/people";
import { refreshSession } from "../../api/session";
import { Button, Notice, Quiet, TextField, useWrite } from "../../components";
import { bind } from "../../components/submit";
import { Card, Refusal } from "./card";
import { ProviderButtons } from "./provider";

export function Login({ expired }: { expired: boolean }) {
  const [email, setEmail] = useState("");
  const [password, setPassword] = useState("");
  const atLogin = /^\/login\/?$/.test(location.pathname);
  const { submit, busy, error } = useWrite(async () => {
    await change(People.method.login, { email, password, ...browserSession() });
    if (atLogin) location.replace("/");
    else await refreshSession();
  });
  return (
    <Card title="Log in">
      {expired && !error && <Notice tone="warn">Your session has ended. Log in to return to your page.</Notice>}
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
      <ProviderButtons returnTo={atLogin ? "/" : location.pathname + location.hash} />
      <Quiet>Forgot your password? Ask an administrator to reset it.</Quiet>
    </Card>
  );
}
