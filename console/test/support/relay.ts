// An SMTP server that requires a login, and keeps what it receives.
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { createInterface } from "node:readline";

export interface Mail {
  to: string;
  /** The whole message, with quoted-printable ASCII decoded. */
  text: string;
  /** The whole message, as it was sent. */
  raw: string;
}

const decode = (text: string) => text.replaceAll("=\n", "").replaceAll("=3D", "=");

/** The HTML of a message whose parts are quoted-printable. */
export function htmlPartOf(mail: Mail | undefined): string {
  const html = /<!doctype html.*<\/html>/is.exec(mail?.text ?? "")?.[0] ?? "";
  return html.replaceAll(/(?:=[89A-F][\dA-F]){2,}|=20$/gm, (bytes) => decodeURIComponent(bytes.replaceAll("=", "%")));
}

function handleSmtpSession(socket: Socket, login: string, received: Mail[]) {
  let [to, isLoggedIn] = ["", false];
  let data: string[] | undefined;
  const replyTo = (line: string) => {
    if (data) {
      const raw = data.join("\n");
      received.push({ to, text: decode(raw), raw });
      data = undefined;
      return "250 Queued";
    }
    if (line.startsWith("EHLO")) return "250-relay\r\n250 AUTH PLAIN";
    if (line === `AUTH PLAIN ${login}`) {
      isLoggedIn = true;
      return "235 Welcome";
    }
    if (!isLoggedIn) return "535 Wrong user name or password";
    to = /^RCPT TO:<(.*)>/.exec(line)?.[1] ?? to;
    if (line !== "DATA") return "250 OK";
    data = [];
    return "354 Go ahead";
  };
  socket.on("error", () => socket.destroy()).write("220 relay\r\n");
  createInterface({ input: socket, crlfDelay: Infinity })
    .on("error", () => socket.destroy())
    .on("line", (line) =>
      data && line !== "." ? data.push(line.replace(/^\./, "")) : socket.write(`${replyTo(line)}\r\n`),
    );
}

export async function startRelay(user: string, password: string) {
  const received: Mail[] = [];
  const server = createServer((socket) => handleSmtpSession(socket, btoa(`\0${user}\0${password}`), received));
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { port: (server.address() as AddressInfo).port, received, stop: () => server.close() };
}
