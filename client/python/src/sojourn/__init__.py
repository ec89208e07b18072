"""Send signals and emails through Sojourn, query executions, run workers and verify webhooks."""

from pkgutil import extend_path

from . import webhooks
from ._accounts import Account, Member
from ._async_client import AsyncSojourn
from ._client import Sojourn
from ._errors import (
    BatchError,
    ImportStoppedError,
    PermanentError,
    RefusedError,
    SojournError,
    UnavailableError,
    UnknownOutcomeError,
    WebhookError,
)
from ._imports import (
    Column,
    CustomerImport,
    EnrolmentImport,
    ImportOptions,
    ImportResult,
    OrderImport,
    RejectedRow,
    SignalImport,
    SuppressionImport,
)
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
    "Column",
    "Customer",
    "CustomerImport",
    "EnrolmentImport",
    "Execution",
    "Explanation",
    "ImportOptions",
    "ImportResult",
    "ImportStoppedError",
    "Member",
    "MemberOf",
    "Message",
    "MessageReceipt",
    "MessageStatus",
    "OrderImport",
    "PermanentError",
    "Position",
    "Receipt",
    "ReceiptPart",
    "RefusedError",
    "RejectedRow",
    "Signal",
    "SignalImport",
    "Sojourn",
    "SojournError",
    "Status",
    "SuppressionImport",
    "UnavailableError",
    "UnknownOutcomeError",
    "Webhook",
    "WebhookError",
    "parse_time",
    "webhooks",
]
