// Measures the frame rates of a large diagram and a long list, and the latency of page loads and key presses. Results
// depend on the machine and its load, so run it manually: `npm run frames`.
import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import { launch } from "../support/browser";
import { startSojourn } from "../support/server";
import { User } from "../support/user";
import { publish, send, workspace } from "../support/world";

const STAGE_COUNT = 500;
/** A large journey. Each stage has one transition to the next stage, and one that leads back or far ahead. */
const journey = [
  "journey: large",
  "entry: [{ on: a.start }]",
  "stages:",
  ...Array.from({ length: STAGE_COUNT - 1 }, (_, at) => {
    const other = (at * 7 + 3) % STAGE_COUNT;
    const ways = `{ to: s${at + 1}, on: a.next }, { to: s${other === at ? at + 1 : other}, on: a.jump }`;
    return `  - { stage: s${at}, transitions: [${ways}] }`;
  }),
  `  - { stage: s${STAGE_COUNT - 1}, end: done }`,
].join("\n");

/** Measures frames per second while `act` runs. */
async function measureFrameRate(page: Page, act: () => Promise<void>): Promise<number> {
  await page.evaluate(() => {
    const counted = { frames: 0, from: performance.now() };
    const count = () => {
      counted.frames += 1;
      requestAnimationFrame(count);
    };
    requestAnimationFrame(count);
    Object.assign(globalThis, { counted });
  });
  await act();
  return page.evaluate(() => {
    const { counted } = globalThis as unknown as { counted: { frames: number; from: number } };
    return (1_000 * counted.frames) / (performance.now() - counted.from);
  });
}

test("large diagrams and long lists move smoothly", { timeout: 300_000 }, async () => {
  const browser = await launch([]);
  const sojourn = await startSojourn();
  try {
    await publish(sojourn.api, journey, "Kim");
    const who = Array.from({ length: 10_000 }, (_, at) => ({ who: `c${at}@example.com`, type: "a.start" }));
    await send(sojourn.api, who);
    const user = await User.create(browser, sojourn.page);
    const { page } = user;
    await user.open(`/w/${workspace}/journeys/large#as=drawing`);
    const drawing = page.locator(".react-flow__pane");
    await drawing.waitFor({ timeout: 120_000 });
    await page
      .locator(".react-flow__node")
      .nth(STAGE_COUNT - 2)
      .waitFor({ state: "attached" });
    const box = await drawing.boundingBox();
    if (!box) throw new Error("the drawing is not in sight");
    const [x, y] = [box.x + box.width / 2, box.y + 20];
    const moved = await measureFrameRate(page, async () => {
      await page.mouse.move(x, y);
      await page.mouse.down();
      for (let step = 0; step < 240; step += 1) {
        await page.mouse.move(x + 200 * Math.sin(step / 20), y + step / 4);
        await page.waitForTimeout(10);
      }
      await page.mouse.up();
    });
    await user.open(`/w/${workspace}/executions`);
    await user.sees("10,000 records");
    const scrolled = await measureFrameRate(page, async () => {
      for (let step = 0; step < 240; step += 1) {
        await page.mouse.wheel(0, 120);
        await page.waitForTimeout(10);
      }
    });
    const edges = 2 * (STAGE_COUNT - 1);
    console.log(
      `${STAGE_COUNT} stages, ${edges} ways, moved: ${moved.toFixed(0)} frames/s; 10,000 rows: ${scrolled.toFixed(0)}`,
    );
    expect(Math.min(moved, scrolled)).toBeGreaterThan(50);

    // Latencies, in milliseconds.
    const took = async (act: () => Promise<void>) => {
      const from = performance.now();
      await act();
      return performance.now() - from;
    };
    const fresh = await User.create(browser, sojourn.page);
    const first = await took(async () => {
      await fresh.open(`/w/${workspace}/`);
      await fresh.sees("Conversion rate, all time");
    });
    // Pause as a real user would before the next click.
    await fresh.page.waitForTimeout(1_000);
    const next = await took(async () => {
      await fresh.navigateTo("Journeys");
      await fresh.sees("In progress");
    });
    await fresh.page.keyboard.press("/");
    const key = await took(async () => {
      await fresh.page.keyboard.press("s");
      await fresh.page.getByRole("option").first().waitFor();
    });
    console.log(`Home: ${first.toFixed(0)} ms; the next page: ${next.toFixed(0)}; a key: ${key.toFixed(0)}`);
    expect(first).toBeLessThan(1_000);
    expect(next).toBeLessThan(300);
    expect(key).toBeLessThan(100);
  } finally {
    await sojourn.stop();
    await browser.close();
  }
});
