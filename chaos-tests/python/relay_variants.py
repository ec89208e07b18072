"""Mail servers on loopback with each kind of encryption and certificate: relay_variants.py CA_FILE.

Writes the certificate of the authority to trust, and prints a JSON object with each server's port.
"""

import asyncio
import ipaddress
import json
import ssl
import sys
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path

from aiosmtpd.smtp import SMTP, AuthResult
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

PEM = serialization.Encoding.PEM
LOOPBACK = x509.IPAddress(ipaddress.ip_address("127.0.0.1"))
AUTHORITY = x509.Name.from_rfc4514_string("CN=Test authority")
RELAY = x509.Name.from_rfc4514_string("CN=Test relay")

ca_file = Path(sys.argv[1])
authority_key = ec.generate_private_key(ec.SECP256R1())


def certificate(
    subject: x509.Name,
    key: ec.EllipticCurvePrivateKey,
    host: x509.GeneralName = LOOPBACK,
    days: tuple[int, int] = (-1, 1),
    self_signed: bool = False,
    is_authority: bool = False,
) -> bytes:
    start, end = (datetime.now(UTC) + timedelta(days=count) for count in days)
    issuer, signer = (subject, key) if self_signed else (AUTHORITY, authority_key)
    builder = x509.CertificateBuilder(issuer, subject, key.public_key(), x509.random_serial_number(), start, end)
    builder = builder.add_extension(x509.BasicConstraints(is_authority, None), critical=True)
    builder = builder.add_extension(x509.SubjectAlternativeName([host]), critical=False)
    return builder.sign(signer, hashes.SHA256()).public_bytes(PEM)


def tls_context(issue: Callable[[x509.Name, ec.EllipticCurvePrivateKey], bytes]) -> ssl.SSLContext:
    key = ec.generate_private_key(ec.SECP256R1())
    file = ca_file.with_name("relay.pem")
    file.write_bytes(issue(RELAY, key) + key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(file)
    return context


def smtp(starttls: ssl.SSLContext | None = None) -> SMTP:
    def accept(*_: object) -> AuthResult:
        return AuthResult(success=True)

    has_starttls = starttls is not None
    return SMTP(object(), hostname="relay.test", tls_context=starttls, require_starttls=has_starttls, authenticator=accept)


async def greet_as_imap(_reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    writer.write(b"* OK IMAP4rev1 ready\r\n")
    await writer.drain()
    writer.close()


async def main() -> None:
    ca_file.write_bytes(certificate(AUTHORITY, authority_key, self_signed=True, is_authority=True))
    contexts = {
        "valid": tls_context(certificate),
        "self_signed": tls_context(partial(certificate, self_signed=True)),
        "authority": tls_context(partial(certificate, self_signed=True, is_authority=True)),
        "other_name": tls_context(partial(certificate, host=x509.DNSName("mail.example.org"))),
        "expired": tls_context(partial(certificate, days=(-9, -2))),
        "future": tls_context(partial(certificate, days=(2, 9))),
    }

    loop = asyncio.get_running_loop()
    servers = {
        "plain": await loop.create_server(smtp, "127.0.0.1", 0),
        "imap": await asyncio.start_server(greet_as_imap, "127.0.0.1", 0),
        "impatient_tls": await loop.create_server(smtp, "127.0.0.1", 0, ssl=contexts["valid"], ssl_handshake_timeout=1),
    }
    for name, context in contexts.items():
        servers[f"starttls_{name}"] = await loop.create_server(partial(smtp, context), "127.0.0.1", 0)
        servers[f"tls_{name}"] = await loop.create_server(smtp, "127.0.0.1", 0, ssl=context)

    # This port stays reserved, but nothing listens on it.
    closed = await loop.create_server(smtp, "127.0.0.1", 0, start_serving=False)
    ports = {name: server.sockets[0].getsockname()[1] for name, server in {**servers, "closed": closed}.items()}
    print(json.dumps(ports), flush=True)
    await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(main())
