// Lets days pass on a server. Times are in milliseconds since 1970.
import { expect } from "vitest";
import { Status } from "../../../src/api";
import type { Api } from "../../support/server";

export const MINUTE = 60_000;
export const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;

/** A server takes up to 5 seconds to notice each jump, so timers that are this close together share one. */
const MAX_LATENESS = 20 * MINUTE;

export class Calendar {
  /** When the business opened. */
  readonly start = Date.now();
  private ahead = 0;

  constructor(
    private readonly api: Api,
    private readonly workspace: string,
    private readonly skipTo: (time: number) => void,
  ) {}

  /** The server's time. */
  now = () => Date.now() + this.ahead;

  /** Moves the clock to `time`. It stops on the way for each journey's timers, so that they are at most 20 minutes late. */
  async advanceTo(time: number) {
    await this.settle();
    while (this.now() < time) {
      const next = Math.min(time, (await this.nextDue()) + MAX_LATENESS);
      this.ahead = Math.max(this.ahead, next - Date.now());
      this.skipTo(this.now());
      await this.settle();
    }
  }

  advanceBy = (duration: number) => this.advanceTo(this.now() + duration);

  /** Moves the clock in one step, without waiting for anything. Emails that a broadcast holds back would never settle. */
  jumpBy(duration: number) {
    this.ahead += duration;
    this.skipTo(this.now());
  }

  /** Waits until every timer that is due has fired, and the relay has every email that is due. */
  async settle() {
    const message = "the next timer or action should be in the future";
    await expect.poll(async () => (await this.nextDue()) > this.now(), { message }).toBe(true);
  }

  private async nextDue(): Promise<number> {
    const { executions } = await this.api.executions.list({ workspace: this.workspace, pageSize: 1_000 });
    const times = executions.flatMap(({ status, timers, owed }) => [
      ...(status === Status.ACTIVE ? timers.map(({ due }) => due) : []),
      // A task waits for a person.
      ...owed.filter(({ action }) => action?.kind !== "task").map(({ next = 0n }) => next),
    ]);
    return Math.min(...times.map((microseconds) => Number(microseconds / 1_000n)));
  }
}
