"""Send signals and emails through Sojourn, query executions, run workers and verify webhooks."""

from pkgutil import extend_path

from . import webhooks
from ._accounts import Account, Member
from ._async_client import AsyncSojourn
from ._client import Sojourn
from ._errors import BatchError, PermanentError, RefusedError, SojournError, UnavailableError, UnknownOutcomeError, WebhookError
from ._message import Message, MessageReceipt, MessageStatus
from ._models import Call, Execution, Explanation, Position, Receipt, ReceiptPart, Status, parse_time
from ._signal import Customer, MemberOf, Signal
from .webhooks import Webhook

# protoc generates `sojourn.v1` in another directory, which this package would otherwise hide.
__path__ = extend_path(__path__, __name__)

__all__ = [
    "Account",
    "AsyncSojourn",
    "BatchError",
    "Call",
    "Customer",
    "Execution",
    "Explanation",
    "Member",
    "MemberOf",
    "Message",
    "MessageReceipt",
    "MessageStatus",
    "PermanentError",
    "Position",
    "Receipt",
    "ReceiptPart",
    "RefusedError",
    "Signal",
    "Sojourn",
    "SojournError",
    "Status",
    "UnavailableError",
    "UnknownOutcomeError",
    "Webhook",
    "WebhookError",
    "parse_time",
    "webhooks",
]
