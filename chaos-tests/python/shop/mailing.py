"""Sends two newsletters through a local relay, plays their readers, and computes the cards about them."""

import email
import email.policy
import html
import http.client
import random
import re
import socketserver
import threading
from email.message import EmailMessage
from urllib.parse import urlsplit

from expected import Cell, Table, holds, share
from ledger import Ledger
from server import Server, wait_for
from truth import Event, Json

# Links are only ever requested from the server's own port, and redirects are not followed.
PUBLIC_URL = "https://shop.invalid"
JOURNEY = """
journey: NAME
entry: [{ on: crm.NAME }]
stages:
  - stage: sent
    enter: [{ email: { to: "{{ customer.email }}", subject: NAME, html: '<a href="https://shop.invalid/offers">Offers</a>' } }]
    end: done
"""
REVENUE: Json = {"type": "emails", "variable": "event.amount", "activities": "shop.paid"}
CARDS: dict[str, Json] = {
    "emails by message": REVENUE,
    "emails by journey": {"type": "emails", "by": "journey", "where": {"customer.country": ["NL", "DE", "US"]}},
}


class Relay(socketserver.ThreadingTCPServer):
    """Keeps the latest message for each address, and refuses addresses at `gone.invalid`."""

    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Session)
        self.messages: dict[str, EmailMessage] = {}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def settings(self) -> dict[str, str]:
        return {
            "SOJOURN_EMAIL__RELAY": f"smtp://127.0.0.1:{self.server_address[1]}",
            "SOJOURN_EMAIL__FROM": "news@shop.invalid",
            "SOJOURN_EMAIL__TRACKING": "true",
            "SOJOURN_LISTEN__PUBLIC_URL": PUBLIC_URL,
        }


class Session(socketserver.StreamRequestHandler):
    server: Relay

    def handle(self) -> None:
        self.wfile.write(b"220 relay\r\n")
        recipient = ""
        for line in self.rfile:
            reply = b"250 OK\r\n"
            if line.startswith(b"RCPT"):
                recipient = re.findall("<(.*?)>", line.decode())[0]
                reply = b"550 5.1.1 unknown user\r\n" if recipient.endswith("@gone.invalid") else reply
            elif line.startswith(b"DATA"):
                self.wfile.write(b"354 continue\r\n")
                text = b"".join(part.removeprefix(b".") for part in iter(lambda: self.rfile.readline() or b".\r\n", b".\r\n"))
                self.server.messages[recipient] = email.message_from_bytes(text, policy=email.policy.default)
            self.wfile.write(reply)


def follow(server: Server, message: EmailMessage, action: str) -> None:
    """Opens a message, clicks its link or unsubscribes from it."""
    page = message.get_body(("html",))
    assert page is not None
    text, pattern = {
        "opened": (page.get_content(), 'src="(.*?)"'),
        "clicked": (page.get_content(), 'href="(.*?)"'),
        "unsubscribed": (str(message["List-Unsubscribe"]), "<(https.*?)>"),
    }[action]
    path = html.unescape(re.findall(pattern, text)[0]).removeprefix(PUBLIC_URL)
    connection = http.client.HTTPConnection(urlsplit(server.http).netloc, timeout=60)
    if action == "unsubscribed":
        connection.request("POST", path, "List-Unsubscribe=One-Click", {"Content-Type": "application/x-www-form-urlencoded"})
    else:
        connection.request("GET", path, headers={"User-Agent": "Mozilla/5.0"})
    if (status := connection.getresponse().status) >= 400:
        raise RuntimeError(f"the link for `{action}` returned {status}")
    connection.close()


def send_newsletter(server: Server, ledger: Ledger, relay: Relay, name: str, readers: list[str], chance: random.Random) -> None:
    def counted(*counts: str) -> int:
        messages = server.call("journeys/report", {"journey": name})["messages"]
        return sum(int(message[count]) for message in messages for count in counts)

    server.publish("journey", JOURNEY.replace("NAME", name))
    addresses = {user: f"{user}@{'gone' if number % 9 == 0 else 'mail'}.invalid" for number, user in enumerate(readers)}
    server.send([Event(f"{name}-{u}", 0, f"crm.{name}", 0, 0, {"user": u}, {}, {"email": to}) for u, to in addresses.items()])
    wait_for("the emails", lambda: counted("sent", "failed") == len(readers), 120)
    purchases: list[Event] = []
    for user, address in addresses.items():
        has_bounced = address.endswith("@gone.invalid")
        # Some open an email twice, and some click without loading its images.
        actions = [] if has_bounced else [a for a in ("opened", "opened", "clicked", "unsubscribed") if chance.random() < 0.25]
        for action in actions:
            follow(server, relay.messages[address], action)
        ledger.run("insert into emails values (?, ?, ?, ?, ?::text[])", ledger.next(), user, name, has_bounced, actions)
        for number in range(chance.choice([0, 0, 1, 2])):
            data = {"order": f"{name}-{user}-{number}", "amount": chance.choice([19.5, 120, "42.25", None])}
            purchases.append(Event(str(data["order"]), 0, "shop.paid", 0, 0, {"user": user}, data))
            ledger.run("insert into purchases values (?, ?, ?)", ledger.next(), user, data["amount"])
    opens = ledger.column(f"select count(*) from emails where message = '{name}' and actions && ['opened', 'clicked']")[0]
    wait_for("the opens", lambda: counted("opened") == opens, 120)
    server.send(purchases)


def send_newsletters(server: Server, ledger: Ledger, relay: Relay, seed: int) -> None:
    ledger.run("create table emails (seq int, customer text, message text, has_bounced bool, actions text[])")
    ledger.run("create table purchases (seq int, customer text, amount double)")
    chance = random.Random(seed)
    users = ledger.column("select distinct customer from signals where type = 'web.login' order by 1 limit 30")
    send_newsletter(server, ledger, relay, "news", users, chance)
    users = ledger.column(
        "select customer from emails where not has_bounced and 'unsubscribed' not in actions order by 1 limit 15"
    )
    send_newsletter(server, ledger, relay, "sale", users, chance)


def emails(ledger: Ledger, card: Json, filters: Json) -> Table:
    """Each journey has one message, which has the journey's name. A purchase follows the last email before it."""
    cells: dict[tuple[str, str], Cell] = {}
    label = "message" if card.get("by") == "journey" else "message || ': ' || message"
    for row, tried, sent, opened, clicked, bounced, unsubscribed, purchases, buyers, revenue, payers in ledger.rows(f"""
        with followed as (
            select e.seq, count(*) as purchases, sum(amount) as revenue
            from purchases p asof join (from emails where not has_bounced) e on p.customer = e.customer and p.seq > e.seq
            group by 1),
        known as (
            select *, customer || '/1' as id from emails left join followed using (seq)
            join (select distinct customer, "customer.country" from signals) using (customer))
        select r, list(id), list(id) filter (not has_bounced), list(id) filter (actions && ['opened', 'clicked']),
            list(id) filter ('clicked' in actions), list(id) filter (has_bounced), list(id) filter ('unsubscribed' in actions),
            coalesce(sum(purchases), 0), list(distinct id) filter (purchases > 0),
            coalesce(sum(revenue), 0), list(distinct id) filter (revenue is not null)
        from known, unnest([{label}, 'All']) as down(r) where {holds([card.get("where", {}), filters])} group by r"""):
        # Emails are counted, but a customer who got both is listed once.
        found = {
            "Sent": Cell(len(sent or []), sent),
            "Open rate": share(opened, sent),
            "Click rate": share(clicked, sent),
            "Bounce rate": share(bounced, tried),
            "Unsubscribe rate": share(unsubscribed, sent),
        }
        if "variable" in card:
            found |= {"Conversions": Cell(purchases, buyers), "Revenue": Cell(revenue, payers)}
        for column, cell in found.items():
            cells[row, column] = Cell(cell.value, list(set(cell.records or [])), list(set(cell.base or [])))
    return Table(cells)
