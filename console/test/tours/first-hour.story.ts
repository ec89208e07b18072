// The manual's first hour can be followed on a new server.
import { afterEach, expect, onTestFinished, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { followFirstHour } from "./first-hour";
import { startSojourn } from "../support/server";
import { releaseAllUsers, User } from "../support/user";

afterEach(releaseAllUsers);

const slowTestOptions = { tags: ["slow"], timeout: 300_000 };

test(
  "following the first-hour guide sends a newsletter to two subscribers and a welcome email to one",
  slowTestOptions,
  async () => {
    const server = await startSojourn("--shards", "2");
    onTestFinished(server.stop);
    const user = await User.create(await sharedBrowser(), server.page);

    await followFirstHour(user);

    const { messages } = await server.api.templates.listInbox({ workspace: "default" });
    expect(messages.map(({ email }) => `${email?.to}: ${email?.subject}`).toSorted()).toEqual([
      "ada@example.com: We are opening in Leeds",
      "ada@example.com: Welcome to Fern",
      "cleo@example.com: We are opening in Leeds",
    ]);
    expect(user.errors).toEqual([]);
  },
);
