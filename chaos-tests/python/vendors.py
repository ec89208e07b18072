"""Signs vendors' requests. Reads the secret and the requests from stdin, and prints their headers, bodies and keys.

A request's name is its preset, optionally followed by # and anything else. Stripe's, HubSpot's and Twilio's libraries make their
signatures, and SendGrid's verifies its own. The other signatures follow their vendors' documentation.
"""

import base64
import hmac
import json
import sys
import time
import uuid
from datetime import UTC, datetime, timedelta
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import jwt
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa
from hubspot.utils.signature import Signature
from sendgrid.helpers.eventwebhook import EventWebhook, EventWebhookHeader
from stripe import WebhookSignature
from twilio.request_validator import RequestValidator

Headers = dict[str, str]

given = json.load(sys.stdin)
secret: str = given["secret"]
requests: dict[str, dict[str, Any]] = given["requests"]
now = int(time.time())
sendgrid_key = ec.generate_private_key(ec.SECP256R1())
sendgrid_public = base64.b64encode(
    sendgrid_key.public_key().public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
).decode()
desk_key = rsa.generate_private_key(65537, 2048)
sns_key = rsa.generate_private_key(65537, 2048)


def mac(text: str) -> bytes:
    return hmac.digest(secret.encode(), text.encode(), "sha256")


def stripe(_url: str, body: str) -> Headers:
    return {"Stripe-Signature": WebhookSignature.generate_signature_header(body, secret)}


def hubspot(url: str, body: str) -> Headers:
    at = str(now * 1000)
    signature = Signature.get_signature(secret, body, "v3", url, "POST", at)
    return {"X-HubSpot-Signature-v3": signature, "X-HubSpot-Request-Timestamp": at}


def twilio(url: str, body: str) -> Headers:
    signature = RequestValidator(secret).compute_signature(url, dict(parse_qsl(body, keep_blank_values=True)))
    return {"X-Twilio-Signature": signature, "Content-Type": "application/x-www-form-urlencoded"}


def sendgrid(_url: str, body: str) -> Headers:
    signature = base64.b64encode(sendgrid_key.sign(f"{now}{body}".encode(), ec.ECDSA(hashes.SHA256()))).decode()
    assert EventWebhook(sendgrid_public).verify_signature(body, signature, str(now))
    return {EventWebhookHeader.SIGNATURE: signature, EventWebhookHeader.TIMESTAMP: str(now)}


def zendesk(_url: str, body: str) -> Headers:
    at = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(now))
    signature = base64.b64encode(mac(at + body)).decode()
    return {"X-Zendesk-Webhook-Signature": signature, "X-Zendesk-Webhook-Signature-Timestamp": at}


def calendly(_url: str, body: str) -> Headers:
    return {"Calendly-Webhook-Signature": f"t={now},v1={mac(f'{now}.{body}').hex()}"}


def zoho_books(url: str, body: str) -> Headers:
    query = "".join(name + value for name, value in sorted(parse_qsl(urlsplit(url).query)))
    return {"X-Zoho-Webhook-Signature": mac(query + body).hex()}


def zoho_crm(_url: str, _body: str) -> Headers:
    return {"X-Webhook-Token": secret}


def desk_token(key: rsa.RSAPrivateKey | str | None = desk_key, algorithm: str = "RS256", **changes: object) -> str:
    claims = {"iss": "orgId:60001", "aud": "webhookId:1", "iat": now, "exp": now + 600, **changes}
    return jwt.encode(claims, None if key is None else jwt.Key.load(key, algorithm), algorithm, {"kid": "one"})


def zoho_desk(_url: str, _body: str) -> Headers:
    return {"X-ZDesk-JWT": desk_token()}


def shopify(_url: str, body: str) -> Headers:
    return {"X-Shopify-Hmac-Sha256": base64.b64encode(mac(body)).decode()}


def woocommerce(_url: str, body: str) -> Headers:
    return {"X-WC-Webhook-Signature": base64.b64encode(mac(body)).decode()}


def postmark(_url: str, _body: str) -> Headers:
    return {"Authorization": "Basic " + base64.b64encode(f"postmark:{secret}".encode()).decode()}


def mailgun(request: dict[str, Any]) -> str:
    token = uuid.uuid4().hex
    signature = {"timestamp": str(now), "token": token, "signature": mac(f"{now}{token}").hex()}
    return json.dumps({"signature": signature, "event-data": json.loads(request["body"])})


def amazon_ses(request: dict[str, Any]) -> str:
    """Wraps the body in a message of Amazon SNS. The request's `envelope` adds and replaces fields before it is signed."""
    message = {
        "Type": "Notification",
        "MessageId": str(uuid.uuid4()),
        "TopicArn": given["sns"]["topic"],
        "Message": request["body"],
        "Timestamp": "2026-03-02T10:00:02.000Z",
        "SignatureVersion": "1",
        "SigningCertURL": given["sns"]["certificate_url"],
        **request.get("envelope", {}),
    }
    unsigned = ("SignatureVersion", "SigningCertURL")
    text = "".join(f"{name}\n{value}\n" for name, value in sorted(message.items()) if name not in unsigned and value is not None)
    digest = hashes.SHA1() if message["SignatureVersion"] == "1" else hashes.SHA256()
    signature = sns_key.sign(text.encode(), padding.PKCS1v15(), digest)
    return json.dumps({**message, "Signature": base64.b64encode(signature).decode()})


def sns_certificate() -> str:
    name = x509.Name.from_rfc4514_string("CN=sns.example")
    start = datetime.now(UTC)
    builder = x509.CertificateBuilder(name, name, sns_key.public_key(), 1, start, start + timedelta(days=1))
    return builder.sign(sns_key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM).decode()


vendors = (stripe, hubspot, twilio, sendgrid, zendesk, calendly, zoho_books, zoho_crm, zoho_desk, shopify, woocommerce, postmark)
signers = {sign.__name__: sign for sign in vendors}
wrappers = {wrap.__name__: wrap for wrap in (mailgun, amazon_ses)}
headers: dict[str, Headers] = {}
bodies: dict[str, str] = {}
for name, request in requests.items():
    preset = name.split("#")[0]
    headers[name] = signers[preset](request["url"], request["body"]) if preset in signers else {}
    bodies[name] = wrappers[preset](request) if preset in wrappers else request["body"]
json.dump(
    {
        "headers": headers,
        "bodies": bodies,
        "sns_certificate": sns_certificate(),
        "sendgrid_key": sendgrid_public,
        "jwks": {"keys": [{**jwt.algorithms.RSAAlgorithm.to_jwk(desk_key.public_key(), as_dict=True), "kid": "one"}]},
        "bad_tokens": {
            "another organisation": desk_token(iss="orgId:60002"),
            "expired": desk_token(exp=now - 600),
            "another key": desk_token(rsa.generate_private_key(65537, 2048)),
            "unsigned": desk_token(None, "none"),
            "symmetric": desk_token(secret, "HS256"),
        },
    },
    sys.stdout,
)
