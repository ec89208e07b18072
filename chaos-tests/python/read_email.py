"""Reads an email from stdin with libraries that are independent of Sojourn, and prints a JSON summary."""

import email
import email.policy
import hashlib
import json
import sys
from typing import Any

import icalendar


def describe_invitation(text: str) -> dict[str, Any]:
    calendar: Any = icalendar.Calendar.from_ical(text)
    (event,) = calendar.walk("VEVENT")
    return {
        "errors": event.errors,
        "method": str(calendar["METHOD"]),
        "uid": str(event["UID"]),
        "sequence": int(event["SEQUENCE"]),
        "status": str(event["STATUS"]),
        "title": str(event["SUMMARY"]),
        "starts": event.start.isoformat(),
        "ends": event.end.isoformat(),
        "attendee": str(event["ATTENDEE"]),
    }


def main() -> None:
    message: Any = email.message_from_bytes(
        sys.stdin.buffer.read(), policy=email.policy.default
    )
    calendars = [
        part for part in message.walk() if part.get_content_type() == "text/calendar"
    ]
    files = [part for part in message.walk() if part.is_attachment()]
    summary = {
        "defects": [repr(defect) for part in message.walk() for defect in part.defects],
        "text": message.get_body(("plain",)).get_content().strip(),
        "files": [
            [
                part.get_filename(),
                part.get_content_type(),
                hashlib.sha256(part.get_payload(decode=True)).hexdigest(),
            ]
            for part in files
        ],
        "invitations": [
            describe_invitation(part.get_content())
            | {"part_method": part.get_param("method")}
            for part in calendars
        ],
    }
    print(json.dumps(summary))


if __name__ == "__main__":
    main()
