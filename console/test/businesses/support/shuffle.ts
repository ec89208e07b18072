/** Every order in which these events can arrive. */
export const arrivalOrders = <T>(events: readonly T[]): T[][] =>
  events.length <= 1
    ? [[...events]]
    : events.flatMap((first, index) => arrivalOrders(events.toSpliced(index, 1)).map((rest) => [first].concat(rest)));

/** Something that an application reports. */
export type Delivery = () => Promise<void>;

/**
 * Plays a situation once for each order of its deliveries, and repeats them all. Each time has its own person, whose
 * name is `name` and a number. Returns those names.
 */
export async function inEveryOrder(name: string, situation: (person: string) => Delivery[]): Promise<string[]> {
  const people: string[] = [];
  for (const order of arrivalOrders([...situation(name).keys()])) {
    const person = `${name}${people.length}`;
    const deliveries = situation(person);
    for (const index of [...order, ...order]) await deliveries[index]?.();
    people.push(person);
  }
  return people;
}
