/** Random journeys without loops, for tests. Every subject, wait, signal and attribute has a number of its own. */
import type { Value } from "../nodes";

type Random = (below: number) => number;

/** The values of new steps. `count` makes each of them unique. */
export const sampleValues = {
  email: (count: number) => ({ to: "{{ customer.email }}", subject: `Mail ${count}`, text: "Hello", required: true }),
  wait: (count: number) => `${count + 20}m`,
  signal: (count: number) => `app.event${count}`,
  condition: (count: number) => `customer.flag${count} == true`,
};

const flow = (value: Value) => JSON.stringify(value).replaceAll(/"(\w+)":/g, " $1: ");

export function randomJourney(random: Random, size: number): string {
  let count = 0;
  const next = () => (count += 1);
  const reached = new Set(["s0"]);
  const email = () => ({ email: sampleValues.email(next()) });

  function writeStage(index: number): string[] {
    const name = `s${index}`;
    let isFirstTarget = true;
    const target = () => {
      const later = isFirstTarget ? index + 1 : index + 1 + random(4);
      const to = later >= size || (!isFirstTarget && random(4) === 0) ? (random(2) ? "won" : "done") : `s${later}`;
      isFirstTarget = false;
      reached.add(to);
      return to;
    };
    const way = (trigger: Record<string, Value>) => ({
      to: target(),
      ...trigger,
      ...(random(8) === 0 && { do: [email()] }),
    });
    const after = () => way({ after: sampleValues.wait(next()) });
    const on = () => way({ on: sampleValues.signal(next()) });
    const when = () => way({ when: sampleValues.condition(next()) });
    const transitions = (...ways: Value[]) => ["    transitions:", ...ways.map((one) => `      - ${flow(one)}`)];

    const emails = Array.from({ length: random(3) }, email);
    const enter = emails.flatMap((one) => [`      # About ${one.email.subject}.`, `      - ${flow(one)}`]);
    const restart = () => ({ to: name, on: sampleValues.signal(next()) });
    const groups = () => ["a", "b"].map((group) => ({ group, share: 50, to: target() }));
    const rests: (() => string[])[] = [
      () => transitions(emails.length > 0 ? way({ otherwise: true }) : after()),
      () => transitions(after()),
      () => transitions(on()),
      () => transitions(on(), after()),
      () => transitions(on(), on(), after()),
      () => transitions(when(), way({ otherwise: true })),
      () => transitions(when(), when(), way({ otherwise: true })),
      () => transitions(way({ idle: sampleValues.signal(next()), for: sampleValues.wait(next()) })),
      () => (emails.length > 0 ? transitions(after()) : transitions(restart(), after())),
      () => [`    repeat: ${flow([{ every: "5m", at_most: 1, do: [email()] }])}`, ...transitions(after())],
      () => [`    split: ${flow({ name: `test${next()}`, groups: groups() })}`],
      () => (emails.length > 0 && index > 1 ? ["    end: lost"] : transitions(after())),
    ];
    const rest = rests[random(rests.length)]?.() ?? [];
    return [`  # Stage ${name}.`, `  - stage: ${name}`, ...(enter.length > 0 ? ["    enter:", ...enter] : []), ...rest];
  }

  const stages = Array.from({ length: size }, (_, index) => index).flatMap((index) =>
    reached.has(`s${index}`) ? writeStage(index) : [],
  );
  const ends = Object.entries({ won: "converted", done: "neutral" }).filter(([name]) => reached.has(name));
  return [
    "# A random journey.",
    "journey: random",
    "entry: [{ on: app.start }]",
    "exit: [{ on: app.quit, outcome: quit }]",
    "stages:",
    ...stages,
    ...ends.map(([name, outcome]) => `  - { stage: ${name}, end: ${outcome} }`),
    "",
  ].join("\n");
}
