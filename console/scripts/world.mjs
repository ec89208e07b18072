// Starts a server with journeys and customers in it, and the page before it, until Ctrl-C. Stories use them with WORLD.
import { runnerImport } from "vite";

const { module } = await runnerImport(new URL("../test/support/setup.ts", import.meta.url).pathname);
const world = await module.startSharedServers();
console.log(`${world.console}\nWORLD=${world.console},${world.server}`);
process.once("SIGINT", () => void world.stop().then(() => process.exit(0)));
