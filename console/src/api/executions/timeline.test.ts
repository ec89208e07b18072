import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { beforeAll, expect, test } from "vitest";
import { journeyFromJson } from "../../document/model";
import { toMicros, setClockSettings } from "../../format/times";
import { type TimelineEntry, TimelineEntrySchema } from "../generated/sojourn/v1/executions_pb";
import { MessageRecordSchema } from "../generated/sojourn/v1/message_events_pb";
import { SkipCode, Status } from "../generated/sojourn/v1/types_pb";
import { describeEffect, describeExclusion, groupByDay, timelineItems, attributeSource } from "./timeline";
import { plainTimelineItems } from "./timeline-plain";

beforeAll(() => setClockSettings({ locale: "en-GB", zone: "UTC" }));

const noon = toMicros(Date.UTC(2026, 11, 18, 12));
const hour = 3_600_000_000n;
const encode = (value: object) => new TextEncoder().encode(JSON.stringify(value));

type EntryInit = MessageInitShape<typeof TimelineEntrySchema>;
type Events = NonNullable<NonNullable<EntryInit["parts"]>[number]["events"]>;

let index = 0n;
function entry(hours: number, cause: NonNullable<EntryInit["cause"]>["cause"], events: Events): TimelineEntry {
  index += 1n;
  const at = noon + BigInt(hours) * hour;
  const parts = [{ execution: "e1", journey: "loan", events }];
  return create(TimelineEntrySchema, { position: { shard: 1, index }, at, occurred: at, cause: { cause }, parts });
}

const signal = (type: string, more: object = {}) =>
  ({ case: "signal", value: { type, source: "crm", ...more } }) as const;
const noJourney = () => undefined;

test("the timeline groups a cause with its effects, and lists the newest entry first", () => {
  const [moved, started] = timelineItems(
    [
      entry(-2, signal("web.form.submitted"), [{ what: { case: "started", value: { stage: "applied" } } }]),
      entry(-1, signal("crm.lead.updated"), [
        {
          what: {
            case: "fact",
            value: { path: "crm.lead.Status", value: { kind: { case: "string", value: "Lost" } }, changed: true },
          },
        },
        { what: { case: "moved", value: { from: "applied", to: "nudged" } } },
        { what: { case: "moved", value: { from: "nudged", to: "abandoned" } } },
        { number: 9n, what: { case: "action", value: { kind: "email", to: "" } } },
      ]),
    ],
    noJourney,
  );
  expect(started).toMatchObject({ title: "web.form.submitted", source: "crm" });
  expect(moved?.effects).toMatchObject([
    { text: "Applied → Nudged → Abandoned; Status set to Lost; send email", tone: "plain" },
  ]);
});

const move = (from: string, to: string) => ({ what: { case: "moved", value: { from, to } } }) as const;
const staleRefusal = (laterStage: string) =>
  ({ what: { case: "refused", value: { stale: true, laterStage } } }) as const;
const unmatched = { what: { case: "unmatched", value: {} } } as const;

test("out-of-order signals are marked early and late, and each stage change is shown under its own signal", () => {
  const shipped = signal("shipped", { id: "3" });
  const caughtUp = { what: { case: "caughtUp", value: { signal: shipped.value } } } as const;
  const items = plainTimelineItems(
    [
      entry(1, signal("placed", { id: "3", source: "shop" }), [
        { what: { case: "started", value: { stage: "placed" } } },
      ]),
      entry(3, shipped, [unmatched]),
      entry(2, signal("paid", { id: "2" }), [move("placed", "paid"), caughtUp, move("paid", "shipped")]),
    ],
    noJourney,
  );
  expect(items.map(({ title, arrival }) => [title, arrival])).toEqual([
    ["shipped", "early"],
    ["paid", "late"],
    ["placed", undefined],
  ]);
  expect(items[1]?.effects.map((effect) => describeEffect(effect, () => "Parcel sent"))).toEqual([
    "Placed → Paid",
    "caught up on “Parcel sent”, which arrived early: Paid → Shipped",
  ]);
});

test("a broadcast that left the customer out goes by its title", () => {
  const cause = { case: "other", value: "left out of the broadcast offer_1-2027-01-06: unsubscribed" } as const;
  const titles = new Map([["offer_1-2027-01-06", "Скидки"]]);
  const items = timelineItems([entry(1, cause, [])], noJourney);
  expect(items.map((item) => describeExclusion(item, (name) => titles.get(name) ?? name))).toEqual([
    "Left out of the broadcast “Скидки”: unsubscribed",
  ]);
});

test("a manual move says who made it and why, also in the plain timeline", () => {
  const cause = { by: { actor: "Kim", reason: "She called us" } };
  const moved = { what: { case: "moved", value: { from: "waiting", to: "finished", cause } } } as const;
  expect(plainTimelineItems([entry(1, { case: "command", value: "override 1" }, [moved])], noJourney)).toMatchObject([
    { title: "Moved manually", effects: [{ text: "Waiting → Finished by Kim: She called us" }] },
  ]);
});

test("without catch-up, a signal is marked late only if the journey uses the newer signal that arrived first", () => {
  const journey = journeyFromJson(
    '{ "journey": "loan", "stages": [{ "stage": "y", "transitions": [{ "on": "signed" }] }] }',
  );
  const arrivalAfter = (type: string, events: Events) =>
    timelineItems([entry(3, signal(type), events), entry(2, signal("a"), [move("x", "y")])], () => journey)[1]?.arrival;
  expect(arrivalAfter("scored", [move("w", "x")])).toBe("late");
  expect(arrivalAfter("signed", [unmatched])).toBe("late");
  expect(arrivalAfter("viewed", [unmatched])).toBeUndefined();
});

test.each([
  ["", "entered the journey"],
  ["paid", "moved to Paid"],
])("a stale signal with the later stage “%s” is explained in plain words", (stage, since) =>
  expect(timelineItems([entry(1, signal("failed"), [staleRefusal(stage)])], noJourney)).toMatchObject([
    {
      arrival: "stale",
      effects: [{ text: `no move, because it happened before the customer ${since}`, tone: "warn" }],
    },
  ]),
);

test("an action's attempts collapse into one line with the final outcome", () => {
  const attempted = { what: { case: "attempted", value: { action: 3n, attempt: 1, error: "503" } } } as const;
  const failed = { case: "failed", value: "503" } as const;
  const settled = {
    what: { case: "settled", value: { action: 3n, attempt: 2, outcome: { outcome: failed } } },
  } as const;
  const items = timelineItems(
    [
      entry(-3, signal("a.b"), [{ number: 3n, what: { case: "action", value: { kind: "webhook", to: "scoring" } } }]),
      entry(-2, { case: "action", value: 3n }, [attempted]),
      entry(-1, { case: "action", value: 3n }, [settled]),
    ],
    noJourney,
  );
  expect(items).toHaveLength(2);
  expect(items[0]).toMatchObject({ title: "Webhook to scoring", routine: false, effects: [{ tone: "bad" }] });
  expect(items[0]?.effects[0]?.text).toBe("webhook to scoring failed after 2 attempts: 503");
  expect(items[0]?.entries).toHaveLength(2);
});

test("a manual change shows its actor and reason", () => {
  const by = { actor: "Kim", reason: "She called" };
  const items = timelineItems(
    [entry(0, { case: "command", value: "hold web-1" }, [{ what: { case: "held", value: by } }])],
    noJourney,
  );
  expect(items[0]).toMatchObject({
    source: "Kim",
    title: "Paused",
    effects: [{ text: "paused by Kim: She called" }],
  });
});

test("routine timeline entries are collapsed by day, but significant ones are not", () => {
  const pageViewEntry = (hours: number) =>
    entry(hours, signal("web.page.seen"), [{ what: { case: "unmatched", value: { type: "web.page.seen" } } }]);
  const moved = entry(-4, signal("x.y"), [{ what: { case: "moved", value: { from: "a", to: "b" } } }]);
  const items = timelineItems(
    [pageViewEntry(-30), moved, pageViewEntry(-3), pageViewEntry(-2), pageViewEntry(-1)],
    noJourney,
  );
  const days = groupByDay(items, true);
  expect(days.map(({ runs }) => runs.map((run) => [run.folded, run.items.length]))).toEqual([
    [
      [true, 3],
      [false, 1],
    ],
    [[false, 1]],
  ]);
  expect(groupByDay(items, false)[0]?.runs).toHaveLength(4);
});

test("an attribute is traced to the application that set it", () => {
  const entries = [
    entry(-2, signal("a.b", { source: "web", attributes: encode({ country: "NL", plan: "pro" }) }), []),
    entry(-1, signal("a.b", { attributes: encode({ country: "BE" }) }), []),
  ];
  expect(attributeSource(entries, "country", noon - hour)).toBe("crm");
  expect(attributeSource(entries, "plan", noon - 2n * hour)).toBe("web");
  expect(attributeSource(entries, "plan", noon)).toBeUndefined();
});

test("an imported action is skipped without a warning, and is not listed as queued", () => {
  const outcome = { outcome: { case: "skipped", value: "history import" }, skipCode: SkipCode.HISTORY_IMPORT } as const;
  const events: Events = [
    { number: 1n, what: { case: "moved", value: { from: "viewed", to: "booked" } } },
    { number: 2n, what: { case: "action", value: { kind: "email", to: "ann@example.org" } } },
    { number: 3n, what: { case: "settled", value: { action: 2n, attempt: 1, outcome } } },
  ];
  const [item] = timelineItems([entry(0, signal("crm.viewing.booked"), events)], noJourney);
  expect(item?.effects).toMatchObject([
    { text: "Viewed → Booked; email to ann@example.org skipped: history import", tone: "plain" },
  ]);
});

test("an action that could not be rendered is reported once, and keeps its name when it is retried", () => {
  const error = "customer.city has never arrived";
  const items = timelineItems(
    [
      entry(-2, signal("web.form.submitted"), [
        { number: 4n, what: { case: "unrendered", value: { action: { kind: "email" }, error } } },
        { what: { case: "incident", value: { place: "stage/applied/enter/0", message: error, action: 4n } } },
      ]),
      entry(-1, { case: "command", value: "retry" }, [{ what: { case: "retried", value: { action: 4n } } }]),
    ],
    noJourney,
  );
  expect(items.flatMap(({ effects }) => effects)).toMatchObject([
    { text: "email retried" },
    { text: `email could not be prepared: ${error}`, tone: "bad" },
  ]);
});

test("a merge entry in the timeline names the inherited record and the credited experiment group", () => {
  const assigned = { split: "offer_test", group: "discount" };
  const customer = { name: "email", value: "ada@example.com" };
  const [merged] = timelineItems(
    [
      entry(-1, { case: "other", value: "linked email=ada@example.com" }, [
        { what: { case: "inherited", value: { customer, experiments: [assigned] } } },
        { what: { case: "credited", value: assigned } },
      ]),
    ],
    noJourney,
  );
  expect(merged?.effects[0]?.text.split("; ")).toEqual([
    "took over from the record of ada@example.com, in group Discount of Offer test",
    "counted as a success for group Discount of Offer test",
  ]);
});

test("the timeline shows that a signal restarted an inactivity timer", () => {
  const note = { path: "vars.stage/active/transition/0", changed: true };
  const [item] = timelineItems([entry(0, signal("app.login"), [{ what: { case: "fact", value: note } }])], noJourney);
  expect(item?.effects.map(({ text }) => text)).toEqual(["inactivity timer restarted"]);
});

const lines = (entries: TimelineEntry[]) =>
  plainTimelineItems(entries, noJourney).map(({ title, effects }) =>
    [title].concat(effects.map(({ text }) => text)).join(" | "),
  );

function broadcast(outcome?: { case: "done" | "skipped"; value: string }) {
  const email = { kind: "email", to: "ann@example.org", body: encode({ template: "spring_sale" }) };
  const entries = [
    entry(-3, signal("audience.enrolled"), [
      { what: { case: "started", value: { stage: "sent" } } },
      { number: 2n, what: { case: "action", value: email } },
      { what: { case: "ended", value: { status: Status.COMPLETED, outcome: "sent" } } },
    ]),
  ];
  if (outcome)
    entries.push(
      entry(-2, { case: "action", value: 2n }, [
        { what: { case: "settled", value: { action: 2n, attempt: 1, outcome: { outcome } } } },
      ]),
    );
  for (const part of entries.flatMap(({ parts }) => parts)) part.journey = "broadcast.spring";
  return entries;
}

test("a broadcast takes one timeline line, which says “sent” only if the email was sent", () => {
  expect(lines(broadcast({ case: "done", value: "" }))).toEqual(["Email “Spring sale” sent | to ann@example.org"]);
  expect(lines(broadcast({ case: "skipped", value: "unsubscribed" }))).toEqual([
    expect.stringMatching(/^Email “Spring sale” not sent .* unsubscribed$/),
  ]);
  expect(lines(broadcast())).toEqual(["Added to a broadcast | send email “Spring sale” to ann@example.org"]);
});

test("an email's timeline line shows the subject, address and bounce from its message record", () => {
  const record = { execution: "e1", sentAt: 0n, bouncedAt: 1n, subject: "Half price", address: "new@example.org" };
  const sent = [{ ...record, sentAt: 5n, subject: "Later" }, record].map((one) => create(MessageRecordSchema, one));
  const [item] = plainTimelineItems(broadcast({ case: "done", value: "" }), noJourney, sent);
  expect([item?.title, item?.effects[0]?.text]).toEqual(["Email “Half price” bounced", "to new@example.org"]);
});

test("the plain timeline omits internal events and unaffected journeys", () => {
  const opened = signal("email.opened", { source: "sojourn", data: encode({ template: "spring_sale" }) });
  expect(
    lines([
      entry(-3, { case: "other", value: "audiences" }, []),
      entry(-2, opened, [{ what: { case: "unmatched", value: { type: "email.opened" } } }]),
      entry(-1, signal("crm.lost"), [
        { what: { case: "variable", value: { name: "score", changed: true } } },
        { what: { case: "moved", value: { from: "new", to: "lost" } } },
        { what: { case: "ended", value: { status: Status.COMPLETED, outcome: "lost" } } },
      ]),
    ]),
  ).toEqual(["crm.lost | New → Lost; journey ended", "Opened the email “Spring sale”"]);
});

test("the plain timeline omits a routine check whatever its text, unless it moved the customer", () => {
  const check = (events: Events) => {
    const checked = entry(-1, { case: "other", value: "reworded" }, events);
    if (checked.cause) checked.cause.routine = true;
    return checked;
  };
  expect(lines([check([])])).toEqual([]);
  expect(lines([check([{ what: { case: "moved", value: { from: "new", to: "lost" } } }])])).toHaveLength(1);
  expect(lines([entry(-1, { case: "other", value: "reworded" }, [])])).toHaveLength(1);
});

test("a sent email stays in the timeline when the only loaded result belongs to another action", () => {
  const outcome = { outcome: { case: "done", value: "" } } as const;
  expect(
    lines([
      entry(-2, signal("email.sent", { source: "sojourn", data: encode({ template: "spring_sale" }) }), []),
      entry(-1, { case: "action", value: 7n }, [{ what: { case: "settled", value: { action: 7n, outcome } } }]),
    ]),
  ).toContain("Was sent the email “Spring sale”");
});

test("an email to members is named as one, although the server sends it as a signal", () => {
  const action = { kind: "signal", to: "members: admin", body: encode({ type: "customer.member_email" }) };
  const outcome = { outcome: { case: "done", value: "sent to 2 members" } } as const;
  const [sent] = plainTimelineItems(
    [
      entry(0, signal("trial.started"), [{ number: 3n, what: { case: "action", value: action } }]),
      entry(1, { case: "action", value: 3n }, [{ what: { case: "settled", value: { action: 3n, outcome } } }]),
    ],
    noJourney,
  );
  expect(sent).toMatchObject({
    title: "Email to members with the role admin",
    effects: [{ text: "sent to 2 members" }],
  });
});

test("a signal's line says which accounts its customer belongs to or has left", () => {
  const memberOf = [
    { accountId: "acme", role: "admin" },
    { accountId: "globex", left: true },
  ];
  const [item] = plainTimelineItems([entry(0, signal("team.changed", { memberOf }), [])], noJourney);
  expect(item?.note).toBe("Member of the account acme, as admin. Left the account globex");
});
