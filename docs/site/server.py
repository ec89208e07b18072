"""Reads the facts about the API that are not in the protos from the server's tables, so that no build is needed."""

import re
import sys

from pages import ROOT


def table(file: str, start: str, end: str) -> str:
    _, found, rest = (ROOT / file).read_text("utf-8").partition(start)
    if not found:
        sys.exit(f"{file} no longer contains `{start}`; update docs/site/server.py")
    return rest.partition(end)[0]


def rules() -> dict[tuple[str, str], str]:
    """Each RPC's permission, or else `Public`, `AnyIdentity` or `NodesOnly`, by lower-case service and method."""
    permissions = dict(re.findall(r'(\w+) = "([\w.]+)"', table("engine/src/access/permission.rs", "\npermissions! {", "\n}")))
    names = permissions | {rule: rule for rule in ["Public", "AnyIdentity", "NodesOnly"]}
    found = {}
    for file in ROOT.glob("node/*/src/**/register.rs"):
        for service, rows in re.findall(r"rpcs!\(.*?=> (\w+) \{(.*?)\}\);", file.read_text("utf-8"), re.DOTALL):
            for method, rule in re.findall(r"(\w+) =>\s+[^,]+,\s+\w+,\s+(\w+)", rows):
                found[service, method] = names[rule]
    return found


def required_fields() -> set[str]:
    """The fields that the OpenAPI document marks as required, as `Message.field`."""
    rows = table("node/runtime/src/http/json/required.rs", "const REQUIRED_FIELDS", "\n];")
    messages = re.findall(r'\("([\w.]+)", &\[(.*?)\]\)', rows, re.DOTALL)
    return {f"{message}.{field}" for message, fields in messages for field in re.findall(r'"(\w+)"', fields)}


def json_fields() -> set[str]:
    """The `bytes` fields that hold JSON, as `Message.field`."""
    return set(re.findall(r'"([\w.]+)"', table("node/runtime/src/http/json/schema.rs", "const JSON_FIELDS", "\n];")))


def route(service: str, method: str) -> str:
    """The HTTP path of a unary RPC."""
    return "/api/v1/" + "/".join(re.sub(r"(?<=.)(?=[A-Z])", "-", name).lower() for name in (service, method))
