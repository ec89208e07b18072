import react from "@vitejs/plugin-react";
import { defineConfig } from "vitest/config";

export default defineConfig({
  plugins: [react()],
  test: {
    // No test replaces a module, and loading them again for each file takes longer than most tests.
    isolate: false,
    // Node.js has a `localStorage` that warns when it is read. The code under test copes with having none.
    execArgv: ["--no-experimental-webstorage"],
    projects: [
      {
        test: {
          name: "functions",
          include: ["src/**/*.test.{ts,tsx}"],
          setupFiles: "test/support/reset.ts",
          environment: "node",
        },
      },
      {
        test: {
          name: "stories",
          include: ["test/**/*.story.ts"],
          tags: [{ name: "slow", description: "Long scenarios and further variations, which .ci/slow runs" }],
          globalSetup: "test/support/setup.ts",
          environment: "node",
          expect: { poll: { timeout: 30_000 } },
          testTimeout: 120_000,
          hookTimeout: 240_000,
          fileParallelism: false,
        },
      },
      { test: { name: "frames", include: ["test/tools/frames.ts"], environment: "node" } },
      {
        test: {
          name: "benchmarks",
          include: ["test/benchmarks/{shop,first-visit}.ts"],
          environment: "node",
          testTimeout: 0,
        },
      },
      {
        test: { name: "pictures", include: ["test/tools/pictures.ts"], environment: "node", hookTimeout: 120_000 },
      },
      {
        test: {
          name: "manual-pictures",
          include: ["test/tools/manual-pictures.ts"],
          environment: "node",
          expect: { poll: { timeout: 30_000 } },
          testTimeout: 300_000,
        },
      },
    ],
  },
});
