"""The settings and queries that the blocking and asynchronous clients share."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from . import webhooks
from ._accounts import Account, Member
from ._credentials import FilePath, Token, variable
from ._errors import RefusedError, SojournError, log
from ._message import Message, MessageReceipt
from ._models import Execution, Explanation, Json, Receipt, Status
from ._signal import Customer, Key, identifiers, to_json, to_text
from ._transport import Steps, Transport
from ._worker import Start, Worker

DEFAULT_URL = "http://127.0.0.1:7411"
MEMBERS_PER_PAGE = 1000


def _names_workspace(body: object) -> bool:
    """Whether a request, or the request or execution inside it, has a workspace."""
    if not isinstance(body, Mapping):
        return False
    return bool(body.get("workspace")) or any(_names_workspace(body.get(key)) for key in ("command", "execution", "preview"))


class BaseClient:
    webhooks = webhooks

    def __init__(
        self,
        urls: str | Sequence[str] | None = None,
        *,
        source: str | None = None,
        workspace: str | None = None,
        token: str | None = None,
        token_file: FilePath | None = None,
        ca_file: FilePath | None = None,
        cert_file: FilePath | None = None,
        key_file: FilePath | None = None,
        timeout: float = 30,
    ) -> None:
        """Creates a client, which connects when it is first used.

        Args:
            urls: The HTTP addresses of the nodes, in order of preference. The default is `SOJOURN_URL`, or else the local server.
            source: The name of your application. A signal is identified by its source and ID.
            workspace: The default is `SOJOURN_WORKSPACE`, or else the token's only workspace, or else `default`.
            token: The default is `SOJOURN_TOKEN`.
            token_file: A file with the token, which can be rotated while the client runs. The default is `SOJOURN_TOKEN_FILE`.
            ca_file: The authorities to trust instead of the system's. The default is `SOJOURN_CA`.
            cert_file: A client certificate. The default is `SOJOURN_CERT`.
            key_file: The certificate's private key. The default is `SOJOURN_KEY`.
            timeout: How many seconds a request may take, including its retries.
        """
        if not timeout > 0:
            raise ValueError("timeout must be a positive number of seconds")
        if urls is None:
            urls = variable("SOJOURN_URL") or DEFAULT_URL
        self._source, self._timeout = source, timeout
        # An empty name lets the server choose the token's workspace.
        self._workspace = workspace or variable("SOJOURN_WORKSPACE") or ""
        tls_files = ca_file, cert_file, key_file
        self._transport = Transport(urls.split(",") if isinstance(urls, str) else urls, Token(token, token_file), tls_files)
        self._workers: list[Worker] = []

    @property
    def workspace(self) -> str:
        """The workspace that this client was given, or else `default`."""
        return self._workspace or "default"

    def _add_worker(self, name: str, start: Start, capacity: int, lease: float) -> None:
        self._workers.append(Worker(self._transport, self._workspace, self._timeout, name, start, capacity, lease))

    def _request(self, operation: str, body: Mapping[str, Any]) -> Steps[Json]:
        if self.workspace != "default" and not _names_workspace(body):
            raise ValueError("the body must name its workspace; for an operation on the cluster, use a client for `default`")
        return self._transport.request(operation, to_json(body), self._timeout, changes=True, repeatable=False)

    def _read(self, operation: str, body: Json) -> Steps[Json]:
        return self._transport.request(operation, to_json(body), self._timeout, changes=False, repeatable=True)

    def _query(self, operation: str, customer: Customer | None, request: Callable[[Json], Json]) -> Steps[Json]:
        """Reads from the server. `request` builds the body around the fields that select the customer."""
        names = [] if customer is None else identifiers(customer)
        if len(names) > 1:
            return (yield from self._read(operation, request({"identifiers": names})))
        return (yield from self._read(operation, request({"customer": names[0]} if names else {})))

    def _find(
        self, operation: str, journey: str, customer: Customer, instance: Key | None, after: Receipt | None
    ) -> Steps[Json | None]:
        key = None if instance is None else to_text(instance, "instance")
        execution = {"workspace": self._workspace, "journey": journey, "instance": key}
        options = {"at_least": after.raw.get("position")} if after else None
        try:
            return (yield from self._query(operation, customer, lambda who: {"execution": execution | who, "options": options}))
        except RefusedError as error:
            if error.reason == "not_found" and "execution.journey" not in error.fields:
                return None
            raise

    def _execution(
        self, journey: str, customer: Customer, instance: Key | None, after: Receipt | None
    ) -> Steps[Execution | None]:
        found = yield from self._find("executions/get", journey, customer, instance, after)
        return Execution._parse(found["execution"]) if found else None

    def _why(self, journey: str, customer: Customer, instance: Key | None, after: Receipt | None) -> Steps[Explanation | None]:
        found = yield from self._find("executions/why", journey, customer, instance, after)
        return Explanation._parse(found) if found else None

    def _send_message(self, request: Json) -> Steps[MessageReceipt]:
        body = to_json({"workspace": self._workspace, **request})
        try:
            response = yield from self._transport.request("messages/send", body, self._timeout, changes=True, repeatable=True)
        except SojournError as error:
            error.signal_id = request["id"]
            raise
        return MessageReceipt._parse(response)

    def _read_if_exists(self, operation: str, body: Json) -> Steps[Json | None]:
        try:
            return (yield from self._read(operation, {"workspace": self._workspace, **body}))
        except RefusedError as error:
            if error.reason == "not_found":
                return None
            raise

    def _message(self, message_id: str) -> Steps[Message | None]:
        found = yield from self._read_if_exists("messages/get", {"message_id": message_id})
        return Message._parse(found["message"]) if found else None

    def _accounts(self, customer: Customer) -> Steps[list[Account]]:
        key, *others = identifiers(customer)
        if others:
            raise ValueError("customer must have exactly one identifier")
        found = yield from self._read_if_exists("customers/list-accounts", {"customer": key})
        return [Account._parse(account) for account in found["accounts"]] if found else []

    def _members(self, account_id: Key, roles: str | Iterable[str]) -> Steps[list[Member]]:
        request = {
            "account": {"name": "account_id", "value": to_text(account_id, "account_id")},
            "roles": [roles] if isinstance(roles, str) else list(roles),
            "page_size": MEMBERS_PER_PAGE,
            "page_token": "",
        }
        members: list[Member] = []
        while page := (yield from self._read_if_exists("customers/list-members", request)):
            members += [Member._parse(member) for member in page["members"]]
            request["page_token"] = page["next_page_token"]
            if not page["next_page_token"]:
                if page["unlisted"]:
                    log.warning("account %s is full, so %d more members are not listed", account_id, page["unlisted"])
                break
        return members

    def _list_request(
        self, journey: str | None, stage: str | None, status: Status | Iterable[Status] | None, where: str | None
    ) -> Json:
        statuses = [status] if isinstance(status, str) else status or ()
        return {
            "workspace": self._workspace,
            "journey": journey,
            "stage": stage,
            "statuses": [f"STATUS_{name.upper()}" for name in statuses],
            "filter": {"where": where},
        }

    def _page(self, request: Json, customer: Customer | None, token: str) -> Steps[tuple[list[Execution], str]]:
        page = yield from self._query("executions/list", customer, lambda who: {**request, **who, "page_token": token})
        for warning in page.get("warnings", ()):
            log.warning("%s", warning)
        return [Execution._parse(execution) for execution in page["executions"]], page["next_page_token"]
