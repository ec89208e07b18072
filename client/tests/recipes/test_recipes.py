"""The programs in docs/measure/recipes.md."""

import json
import socket
import sqlite3
from datetime import UTC, datetime

import duckdb
from confluent_kafka import Consumer, Producer, TopicPartition
from sojourn import RefusedError, Signal, Sojourn, UnavailableError
from support import PATIENCE, Case, blocks


def step(email, **data):
    return json.dumps({"type": "counter.step", "email": email, **data}).encode()


BAD_MESSAGES = [
    None,
    b"not JSON",
    b"\xff\xfe\xfd",
    b"[]",
    b"[" * 100_000,
    b'{"type": "counter.step"}',
    step(""),
    step(None),
    step(["bad@example.com"]),
    step("bad@example.com", type="not valid"),
    step("bad@example.com", type=7),
    step("bad@example.com", n=float("nan")),
    step("bad@example.com", n="x" * 1_000_000),
]


class Recipes(Case):
    def recorded(self, email):
        execution = {"customer": {"name": "email", "value": email}}
        entries = self.client.request("executions/timeline", {"execution": execution})["entries"]
        return [entry["cause"]["signal"]["data"]["n"] for entry in entries]

    def test_kafka_sets_bad_messages_aside_and_delivers_the_rest_in_order(self):
        # This producer also runs a broker that speaks Kafka's protocol on a local port.
        producer = Producer({"test.mock.num.brokers": 1, "message.max.bytes": 2**21, "log_level": 3})
        self.addCleanup(producer.close)
        [broker] = producer.list_topics(timeout=PATIENCE).brokers.values()
        self.env["KAFKA_SERVERS"] = servers = f"{broker.host}:{broker.port}"
        messages = [step(f"{n % 100}@example.com", n=n) for n in range(1200)]
        for number, message in enumerate(BAD_MESSAGES):
            messages.insert(50 + number * 90, message)
        for message in messages:
            producer.produce("orders", message, partition=0)
        self.assertEqual(producer.flush(PATIENCE), 0)
        [program] = blocks("measure/recipes.md", "Kafka and NATS")
        # This broker waits for a whole session before it lets a restarted consumer join.
        program = program.replace('"group.id"', '"session.timeout.ms": 20_000, "group.id"')

        # A wrong setting is not the messages' fault, so it must neither reject nor skip any.
        for setting in {"SOJOURN_TOKEN": "sjs_wrong"}, {"SOJOURN_WORKSPACE": "Acme Shop"}:
            self.assertIn("RefusedError", self.execute("python", "-c", program, status=1, **setting))

        reader = Consumer({"bootstrap.servers": servers, "group.id": "sojourn", "enable.auto.commit": False})
        self.addCleanup(reader.close)
        consumer = self.start("python", "-c", program)
        self.until(consumer, lambda: reader.committed([TopicPartition("orders", 0)], PATIENCE)[0].offset == len(messages))
        for customer in range(100):
            self.assertEqual(self.recorded(f"{customer}@example.com"), list(range(customer, 1200, 100)))
        topic = reader.list_topics(timeout=PATIENCE).topics["orders-rejected"]
        partitions = [TopicPartition(topic.topic, number, 0) for number in topic.partitions]
        reader.assign(partitions)
        rejected = reader.consume(sum(reader.get_watermark_offsets(partition)[1] for partition in partitions), PATIENCE)
        ids = {dict(message.headers())["id"].decode() for message in rejected}
        self.assertEqual(ids, {f"orders/0/{50 + number * 90}" for number in range(len(BAD_MESSAGES))})

    def test_dlt_loads_everything_and_then_only_the_changes(self):
        [program] = blocks("measure/recipes.md", "A warehouse with dlt")

        def load(program=program):
            (self.folder / "load.py").write_text(program)
            self.execute("python", "load.py")

        def query(sql):
            with duckdb.connect(self.folder / "warehouse.duckdb", config={"autoinstall_known_extensions": False}) as db:
                return db.sql(sql).fetchall()

        time = datetime(2026, 3, 1, 9, 30, 0, 250_000, UTC)
        self.client.send_batch(Signal("counter.step", customer={"id": f"{n:03}"}, data={"n": n}, time=time) for n in range(300))
        load()
        seventh = "select data->>'n', epoch(occurred_at) from sojourn.signals where customer = '007'"
        self.assertEqual(query(seventh), [("7", time.timestamp())])

        self.client.send_batch(Signal("counter.ended", customer={"id": f"{n:03}"}) for n in range(40))
        loads = "select count(*) from sojourn.signals group by exported_at order by exported_at"
        for _ in range(2):
            load()
            self.assertEqual(query(loads), [(300,), (40,)])
            statuses = query("select status, count(*) from sojourn.executions group by all order by all")
            self.assertEqual(statuses, [("active", 260), ("completed", 40)])
            states = query("select state, count(*) from sojourn.visits group by all order by all")
            self.assertEqual(states, [("current", 260), ("final", 40), ("left", 40)])

        load(program.replace("KEYS.items()])", 'KEYS.items()], refresh="drop_resources")'))
        self.assertEqual(query(loads), [(340,)])

    def test_the_outbox_survives_an_outage_and_an_invalid_signal(self):
        outbox = {}
        exec(blocks("measure/recipes.md", "An outbox for web requests")[0], outbox)
        db = sqlite3.connect(":memory:")
        self.addCleanup(db.close)
        db.execute(outbox["SCHEMA"])
        with db:
            for n, email in enumerate(["ada@example.com", "", None, "ada@example.com"]):
                outbox["enqueue"](db, "counter.step", customer={"email": email}, data={"n": n})
        with socket.socket() as closed, self.assertRaises(UnavailableError):
            closed.bind(("127.0.0.1", 0))
            outbox["drain"](db, Sojourn(f"http://127.0.0.1:{closed.getsockname()[1]}", source="tests", timeout=0.2))
        with Sojourn(self.env["SOJOURN_URL"], workspace="Acme Shop") as client, self.assertRaises(RefusedError):
            outbox["drain"](db, client)
        outbox["drain"](db, self.client)
        self.assertEqual(self.recorded("ada@example.com"), [0, 3])
        self.assertEqual(db.execute("select number, error is not null from outbox").fetchall(), [(2, 1), (3, 1)])
