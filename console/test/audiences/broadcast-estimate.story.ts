// The review of a broadcast that is too large to count at once.
import { afterEach, expect, onTestFinished, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { saveScreenshot } from "../support/screens";
import { startSojournWithTracking } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { send, waiveConsent } from "../support/world";

afterEach(releaseAllUsers);

const workspace = "default";
const options = { tags: ["slow"], timeout: 240_000 };

test(
  "a large broadcast shows estimated recipients, and can be sent only once the exact count is ready",
  options,
  async () => {
    const { api, ...server } = await startSojournWithTracking("--shards", "1");
    onTestFinished(server.stop);
    await api.templates.put({ workspace, actor: "Ada", name: "news", text: "Subject: News\n\nHello.\n" });
    const readers = Array.from({ length: 1_501 }, (_, n) => ({
      who: `reader${n}@example.com`,
      type: "crm.synced",
      attributes: { name: `Reader ${n}` },
    }));
    await waiveConsent(api, workspace);
    await send(api, readers, workspace);

    const user = await User.create(await sharedBrowser(), server.page, { width: 1440, height: 900 });
    const { page } = user;
    // The second request is the exact count, which is held back until the estimate has been checked.
    let requests = 0;
    const exactCount = new Promise<() => Promise<void>>((resolve) => {
      void page.route("**/PreviewBroadcast", (route) => {
        requests += 1;
        return requests === 2 ? resolve(() => route.continue()) : route.continue();
      });
    });
    await user.open(`/w/${workspace}/new-broadcast#step=review&everyone=yes&template=news`);

    const estimate = page.getByText(/^Estimate: about 1,[456]00 of 1,[456]00 customers will be contacted$/);
    await estimate.waitFor();
    expect(await user.button("Send to members").isDisabled()).toBe(true);
    await saveScreenshot(user, "broadcast-estimate");

    const releaseCount = await exactCount;
    await releaseCount();
    await user.sees("1,501 of 1,501 customers will be contacted");
    await user.sees("Less than a minute");
    expect(await estimate.count()).toBe(0);
    expect(await user.button("Send to 1,501 customers").isEnabled()).toBe(true);
    await saveScreenshot(user, "broadcast-exact-count");
  },
);
