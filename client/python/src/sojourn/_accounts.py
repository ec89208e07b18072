"""A person's accounts and an account's members, and their conversion from JSON."""

from dataclasses import dataclass, field
from typing import Self

from ._models import Json


@dataclass(frozen=True)
class Account:
    """An account that a customer belongs to."""

    account_id: str
    name: str | None
    role: str | None
    """The customer's role in the account."""
    member_count: int
    listed: bool
    """Whether the account's actions reach the customer. It is false for a moment after they join, and while it is full."""
    raw: Json = field(repr=False)
    """The account as the JSON API returned it."""

    @classmethod
    def _parse(cls, account: Json) -> Self:
        return cls(
            account_id=account["account_id"],
            name=account["name"] or None,
            role=account["role"] or None,
            member_count=account["member_count"],
            listed=account["listing"] == "MEMBER_LISTING_LISTED",
            raw=account,
        )


@dataclass(frozen=True)
class Member:
    """A customer who belongs to an account."""

    customer: dict[str, str]
    """The member's customer key."""
    name: str | None
    email: str | None
    role: str | None
    raw: Json = field(repr=False)
    """The member as the JSON API returned them, including their other identifiers."""

    @classmethod
    def _parse(cls, member: Json) -> Self:
        key = member["identifiers"][0]
        return cls(
            customer={key["name"]: key["value"]},
            name=member["name"] or None,
            email=member["email"] or None,
            role=member["role"] or None,
            raw=member,
        )
