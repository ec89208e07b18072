// An AI assistant proposes a journey through the official MCP client, and a person publishes it.
import { execFile } from "node:child_process";
import { tmpdir } from "node:os";
import { promisify } from "node:util";
import { Client } from "@modelcontextprotocol/client";
import { StdioClientTransport } from "@modelcontextprotocol/client/stdio";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { binary, type Sojourn, startSojourn } from "../support/server";
import { releaseAllUsers, User } from "../support/user";

const browser = await sharedBrowser();
const journey = `journey: cart
entry: [{ on: shop.cart.filled }]
stages:
  - stage: open
    title: Waiting for the order
    transitions: [{ to: bought, on: shop.order.paid }, { to: reminded, after: 1h }]
  - stage: reminded
    enter: [{ email: { to: "{{ customer.email }}", template: reminder } }]
    end: lost
  - { stage: bought, end: converted }
`;
const tests = `tests:
  - test: a reminder follows after an hour
    customer: { email: ada@example.org }
    steps: [{ signal: shop.cart.filled }, { after: 1h, expect: { sent: [reminder] } }]
`;

let sojourn: Sojourn;
beforeAll(async () => {
  sojourn = await startSojourn("--shards", "2");
});
afterEach(releaseAllUsers);
afterAll(() => sojourn.stop());

/** Starts `sojourn mcp` outside the repository, as an assistant's application does. */
async function connect(token: string) {
  const client = new Client({ name: "test", version: "1" }, { versionNegotiation: { mode: "auto" } });
  const env = { SOJOURN_SERVER: sojourn.url, SOJOURN_TOKEN: token };
  const args = ["mcp", "--deadline", "30s"];
  await client.connect(new StdioClientTransport({ command: binary(), args, env, cwd: tmpdir() }));
  onTestFinished(() => client.close());
  return client;
}

async function callTool(client: Client, name: string, input: Record<string, string>) {
  const { content, isError } = await client.callTool({ name, arguments: input });
  const text = content.map((block) => (block.type === "text" ? block.text : "")).join("");
  if (isError) throw new Error(text);
  return text;
}

test(
  "an assistant drafts, tests and saves a journey, which a person publishes from its link",
  { tags: ["slow"] },
  async () => {
    const { api, url } = sojourn;
    await api.templates.put({
      name: "reminder",
      text: "Subject: Your cart\n\n[Unsubscribe](unsubscribe:)",
      actor: "Kim",
    });
    const user = await User.create(browser, sojourn.page);
    await user.open("/w/default/settings/applications");
    await user.click(user.button("New application…"));
    await user.page.getByLabel("Name", { exact: true }).fill("writer");
    await user.page.getByRole("dialog").getByLabel("Profile").selectOption("assistant");
    await user.sees(/An AI assistant that reads reports/);
    await user.click(user.button("Create application"));
    await user.page.getByRole("dialog", { name: "New application" }).waitFor({ state: "hidden" });
    const token = await promisify(execFile)(binary(), [
      "--server",
      url,
      "--deadline",
      "30s",
      "token",
      "create",
      "writer",
    ]);

    const client = await connect(token.stdout.trim());
    const { tools } = await client.listTools();
    expect(tools.filter((tool) => !tool.annotations?.readOnlyHint).map((tool) => tool.name)).toEqual(["save_draft"]);
    expect(await callTool(client, "read_manual", { page: "reference/language" })).toContain("## Entry rules");
    expect(await callTool(client, "list_definitions", {})).toContain("reminder (Your cart)");
    expect(await callTool(client, "get_definition", { kind: "template", name: "reminder" })).toContain("unsubscribe:");
    const tooLate = journey.replace("1h", "2h");
    await expect(callTool(client, "test_journey", { journey: tooLate, tests })).rejects.toThrow("0 passed, 1 failed");
    expect(await callTool(client, "test_journey", { journey, tests })).toContain("1 passed, 0 failed");
    expect(await callTool(client, "plan_journey", { journey })).toContain("would become version 1");
    const saved = await callTool(client, "save_draft", { journey, tests });
    expect(await callTool(client, "get_definition", { kind: "draft", name: "cart" })).toContain("saved by writer");
    expect((await api.journeys.list({})).journeys).toEqual([]);

    const link = new URL(saved.slice(saved.indexOf("http")));
    expect(link.origin).toBe(new URL(sojourn.page).origin);
    await user.open(link.href.slice(link.origin.length));
    await user.button("Email Your cart").waitFor();
    await user.click(user.button("Publish…"));
    await user.page.getByRole("dialog").getByText("1 test passes").waitFor();
    await user.click(user.button(/^Publish$/));
    await user.sees("Version 1 is live");
    expect(await api.journeys.get({ journey: "cart" })).toMatchObject({ text: journey, tests });
    expect(await callTool(client, "get_journey_report", { name: "cart" })).toContain("0 started");
  },
);
