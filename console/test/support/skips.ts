// A Vitest reporter that names the tests that were skipped, for .ci/skips. Vitest's own count includes the other tier.
import type { Reporter, TestCase, Vitest } from "vitest/node";

export default class SkipReporter implements Reporter {
  #tagsFilter: string[] = [];

  onInit(vitest: Vitest) {
    this.#tagsFilter = vitest.config.tagsFilter ?? [];
  }

  onTestCaseResult(test: TestCase) {
    if (test.result().state !== "skipped") return;

    const belongsToOtherTier = this.#tagsFilter.includes(test.tags.includes("slow") ? "!slow" : "slow");
    if (!belongsToOtherTier) console.log(`\nskipped in Vitest: ${test.module.relativeModuleId} > ${test.fullName}`);
  }
}
