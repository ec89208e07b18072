"""Finds the client's token and TLS files, and follows changes to them."""

import os
import re
import ssl
import time
from contextlib import suppress
from pathlib import Path

FilePath = str | os.PathLike[str]

# How long a token file's rejected token is retried. It may be revoked just before the file is rewritten.
GRACE_SECONDS = 2
# Rejections this far apart are unrelated, so each gets its own grace period.
UNRELATED_SECONDS = 10


def variable(name: str) -> str | None:
    return os.environ.get(name) or None


def _valid_token(text: str) -> str:
    if not re.fullmatch(r"[!-~]{1,4096}", text.strip()):
        raise ValueError("cannot use the token: expected only the token, on one line and without spaces")
    return text.strip()


class Token:
    def __init__(self, token: str | None, file: FilePath | None) -> None:
        if token is None and file is None:
            token, file = variable("SOJOURN_TOKEN"), variable("SOJOURN_TOKEN_FILE")
        self._file = None
        if token is None and file is not None:
            token = Path(file).read_text()
            # A pipe can be read only once.
            self._file = Path(file) if Path(file).is_file() else None
        self._value = None if token is None else _valid_token(token)
        self._first_rejected = self._last_rejected = float("-inf")

    def current(self) -> str | None:
        if self._file:
            # The file is missing or empty for a moment while it is being replaced.
            with suppress(OSError, ValueError):
                self._value = _valid_token(self._file.read_text())
        return self._value

    def may_change(self) -> bool:
        """Records a rejection, and returns whether the request is worth retrying."""
        now = time.monotonic()
        if now - self._last_rejected > UNRELATED_SECONDS:
            self._first_rejected = now
        self._last_rejected = now
        return self._file is not None and now - self._first_rejected < GRACE_SECONDS


def _private_key_file() -> str | None:
    # For the program that it runs, `sojourn worker` sets SOJOURN_KEY to the call's idempotency key, which is not a file.
    key = variable("SOJOURN_KEY")
    return key if key and key != variable("SOJOURN_IDEMPOTENCY_KEY") else variable("SOJOURN_KEY_FILE")


class Tls:
    def __init__(self, ca: FilePath | None, cert: FilePath | None, key: FilePath | None) -> None:
        self._ca, self._cert, self._key = (
            ca or variable("SOJOURN_CA"),
            cert or variable("SOJOURN_CERT"),
            key or _private_key_file(),
        )
        if bool(self._cert) != bool(self._key):
            raise ValueError("a client certificate needs both cert_file (SOJOURN_CERT) and key_file (SOJOURN_KEY)")
        self._loaded = self._modified(), self._load()

    def context(self) -> ssl.SSLContext:
        """Returns the context for a new connection. The files can be renewed in place."""
        with suppress(OSError):
            if (modified := self._modified()) != self._loaded[0]:
                self._loaded = modified, self._load()
        return self._loaded[1]

    def _modified(self) -> list[int]:
        return [os.stat(file).st_mtime_ns for file in (self._ca, self._cert, self._key) if file]

    def _load(self) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        if self._ca:
            context.load_verify_locations(self._ca)
        else:
            context.load_default_certs()
        if self._cert:
            context.load_cert_chain(self._cert, self._key)
        return context
