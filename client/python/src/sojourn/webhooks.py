"""Verifies the signatures of Sojourn's webhooks, which follow Standard Webhooks."""

import base64
import hmac
import json
import re
import time
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Protocol

from ._errors import WebhookError

__all__ = ["Webhook", "verify"]


class Headers(Protocol):
    def items(self) -> Iterable[tuple[str, str]]: ...


@dataclass(frozen=True)
class Webhook:
    """A verified webhook."""

    id: str
    """An idempotency key, which is the same for every attempt."""
    sent_at: datetime
    data: Any
    """The parsed body, or its text if it is not JSON."""


def verify(body: bytes | str, headers: Headers, secret: str, *, tolerance: float = 300) -> Webhook:
    """Checks a webhook's signature and age, and returns its contents.

    Args:
        body: The request's body, exactly as it arrived.
        headers: The request's headers, with names in any letter case.
        secret: The endpoint's signing secret. During a rotation, give each `whsec_` secret on its own line.
        tolerance: How many seconds the webhook's timestamp may differ from this machine's clock.

    Raises:
        WebhookError: The signature is missing, wrong or too old.
    """
    if not isinstance(body, bytes | bytearray | str):
        raise TypeError("body must be the request's raw bytes or text, not parsed JSON")
    keys = _keys(secret)
    content = body.encode() if isinstance(body, str) else body
    lowered = {name.lower(): value for name, value in headers.items()}
    webhook_id, timestamp, signatures = (lowered.get(f"webhook-{name}") for name in ("id", "timestamp", "signature"))
    if not webhook_id or not timestamp or not signatures:
        raise WebhookError("the request lacks a webhook-id, webhook-timestamp or webhook-signature header")
    if not re.fullmatch(r"[0-9]{1,11}", timestamp) or not abs(time.time() - int(timestamp)) <= tolerance:
        raise WebhookError(f"the webhook's timestamp is not within {tolerance} seconds of the current time")
    signed = f"{webhook_id}.{timestamp}.".encode(errors="replace") + content
    expected = [b"v1," + base64.b64encode(hmac.digest(key, signed, "sha256")) for key in keys]
    if not any(hmac.compare_digest(given, one) for given in signatures.encode(errors="replace").split() for one in expected):
        raise WebhookError("the webhook's signature does not match; check the secret, and pass the body exactly as it arrived")
    try:
        data = json.loads(content)
    except ValueError:
        data = content.decode(errors="replace")
    return Webhook(webhook_id, datetime.fromtimestamp(int(timestamp), UTC), data)


def _keys(secret: str) -> list[bytes]:
    # Any other text is one key. A part of it, such as a PEM file's first line, may be public.
    secrets = [word for word in secret.split() if word.startswith("whsec_")] or [secret.strip()]
    keys = [_key(one) for one in secrets]
    if not all(keys):
        raise ValueError("the signing secret is empty")
    return keys


def _key(secret: str) -> bytes:
    if not secret.startswith("whsec_"):
        return secret.encode()
    encoded = secret.removeprefix("whsec_").rstrip("=")
    try:
        return base64.b64decode(encoded + "=" * (-len(encoded) % 4), validate=True)
    except ValueError:
        raise ValueError("the text after whsec_ in the signing secret is not valid base64") from None
