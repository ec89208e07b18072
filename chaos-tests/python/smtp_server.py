"""An aiosmtpd server that requires TLS and a login: smtp_server.py CERT KEY USER PASSWORD.

Prints its STARTTLS port and its implicit TLS port, then one line for each message.
"""

import asyncio
import ssl
import sys

from aiosmtpd.smtp import SMTP, AuthResult, Envelope, LoginPassword, Session


class Handler:
    async def handle_DATA(self, server: SMTP, session: Session, envelope: Envelope) -> str:
        encrypted = server.transport is not None and server.transport.get_extra_info("ssl_object") is not None
        print(*envelope.rcpt_tos, f"encrypted={encrypted} authenticated={session.authenticated}", flush=True)
        return "250 2.0.0 queued"


async def main(cert: str, key: str, user: str, password: str) -> None:
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(cert, key)

    def check(server: SMTP, session: Session, envelope: Envelope, mechanism: str, login: object) -> AuthResult:
        return AuthResult(success=login == LoginPassword(user.encode(), password.encode()), handled=False)

    def starttls() -> SMTP:
        return SMTP(Handler(), hostname="relay.test", tls_context=tls, require_starttls=True, authenticator=check,
                    auth_required=True, auth_require_tls=True)

    def implicit() -> SMTP:
        # aiosmtpd does not notice that the socket is already encrypted.
        return SMTP(Handler(), hostname="relay.test", authenticator=check, auth_required=True, auth_require_tls=False)

    loop = asyncio.get_running_loop()
    servers = [await loop.create_server(starttls, "127.0.0.1", 0), await loop.create_server(implicit, "127.0.0.1", 0, ssl=tls)]
    print(*(server.sockets[0].getsockname()[1] for server in servers), flush=True)
    await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
