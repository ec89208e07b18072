"""Signs a body with each algorithm and form of key that hooks accept. Reads the body from stdin, and prints the cases."""

import base64
import hmac
import json
import sys

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ed25519, padding, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

body: bytes = json.load(sys.stdin)["body"].encode()
rsa_key, other_rsa_key = (rsa.generate_private_key(65537, 2048) for _ in range(2))
ed_key = ed25519.Ed25519PrivateKey.generate()


def encode(data: bytes) -> str:
    return base64.b64encode(data).decode()


def pem(key: rsa.RSAPrivateKey | ed25519.Ed25519PrivateKey, form: PublicFormat = PublicFormat.SubjectPublicKeyInfo) -> str:
    return key.public_key().public_bytes(Encoding.PEM, form).decode()


rsa_256, rsa_512 = (encode(rsa_key.sign(body, padding.PKCS1v15(), digest)) for digest in (hashes.SHA256(), hashes.SHA512()))
rsa_der = rsa_key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
ed_raw, ed_signature = ed_key.public_key().public_bytes_raw(), ed_key.sign(body)
cases = [
    ("hmac-sha512", "shared", hmac.digest(b"shared", body, "sha512").hex(), 200),
    ("hmac-sha512", "shared", hmac.digest(b"shared", body, "sha256").hex(), 401),
    ("rsa-sha256", pem(rsa_key), rsa_256, 200),
    ("rsa-sha256", pem(rsa_key, PublicFormat.PKCS1), rsa_256, 200),
    ("rsa-sha256", encode(rsa_der), rsa_256, 200),
    ("rsa-sha256", pem(other_rsa_key) + pem(rsa_key), rsa_256, 200),
    ("rsa-sha256", pem(other_rsa_key) + encode(rsa_der), rsa_256, 200),
    ("rsa-sha256", pem(rsa_key).replace("\n", " "), rsa_256, 200),
    ("rsa-sha256", encode(rsa_der[:-1]), rsa_256, 503),
    ("rsa-sha256", pem(other_rsa_key), rsa_256, 401),
    ("rsa-sha256", pem(rsa_key), rsa_512, 401),
    ("rsa-sha256", pem(ed_key), rsa_256, 503),
    ("rsa-sha512", pem(rsa_key), rsa_512, 200),
    ("ed25519", pem(ed_key), encode(ed_signature), 200),
    ("ed25519", ed_raw.hex(), ed_signature.hex(), 200),
    ("ed25519", encode(ed_raw), encode(ed_signature), 200),
    ("ed25519", pem(ed25519.Ed25519PrivateKey.generate()), encode(ed_signature), 401),
]
json.dump(cases, sys.stdout)
