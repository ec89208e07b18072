// Moves a server's clock ahead, with the library that the Rust tests preload (chaos-tests/src/faults.c).
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { consoleDirectory } from "./server";

/** The library's `struct control`: the wall clock and the uptime are both ahead, as after sleep, and the disk works. */
const encodeClockOffset = (microseconds: bigint) => BigInt64Array.of(microseconds, -1n, 0n, 0n, microseconds);

export function createClock(folder: string) {
  const source = join(consoleDirectory, "..", "chaos-tests", "src", "faults.c");
  const library = join(folder, "faults.so");
  const control = join(folder, "faults");
  execFileSync("cc", ["-shared", "-fPIC", "-o", library, source, "-ldl"]);
  writeFileSync(control, encodeClockOffset(0n));

  return {
    /** The environment of a server that follows this clock. */
    env: { LD_PRELOAD: library, SOJOURN_CHAOS_FAULTS: control },
    /** `time` is in milliseconds since 1970. */
    skipTo: (time: number) =>
      writeFileSync(control, encodeClockOffset(BigInt(time - Date.now()) * 1000n), { flag: "r+" }),
  };
}
