import react from "@vitejs/plugin-react";
import { defineConfig } from "vitest/config";

export default defineConfig({
  plugins: [react()],
  test: {
    // No test replaces a module, and loading them again for each file takes longer than most tests.
    isolate: false,
    projects: [
      {
        extends: true,
        test: {
          name: "functions",
          include: ["src/**/*.test.{ts,tsx}"],
          setupFiles: "test/support/reset.ts",
          environment: "node",
        },
      },
      {
        extends: true,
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
      { extends: true, test: { name: "frames", include: ["test/tools/frames.ts"], environment: "node" } },
      {
        extends: true,
        test: {
          name: "benchmarks",
          include: ["test/benchmarks/{shop,first-visit}.ts"],
          environment: "node",
          testTimeout: 0,
        },
      },
      {
        extends: true,
        test: { name: "pictures", include: ["test/tools/pictures.ts"], environment: "node", hookTimeout: 120_000 },
      },
      {
        extends: true,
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
