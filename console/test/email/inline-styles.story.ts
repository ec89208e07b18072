// MJML's inline styles are sent as style sheets, which must rank in a browser as the inlined styles would.
import { afterEach, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { runId } from "../support/world";

const browser = await sharedBrowser();
afterEach(releaseAllUsers);

const WINNER = "rgb(0, 128, 0)";

// Inlining makes each paragraph green. It moves the inline rules into `style`, without their `!important`.
const template = `Subject: Styles

<mjml>
  <mj-head>
    <mj-style inline="inline">
      .over-sheet { color: green }
      #under-attribute { color: red }
      .over-attribute { color: green !important }
      div #under-important { color: red !important }
      div #under-query { color: red !important }
      .specific.order { color: green } .order { color: red }
      .dropped { color: green }
      @media (min-width: 1px) { .dropped { color: red } }
    </mj-style>
    <mj-style>
      div #over-sheet { color: red }
      .under-important { color: green !important }
      @media (min-width: 1px) { .under-query { color: green !important } }
    </mj-style>
  </mj-head>
  <mj-body><mj-section><mj-column><mj-text>
    <p id="over-sheet" class="over-sheet">Over an ordinary sheet</p>
    <p id="under-attribute" style="color: green">Under an attribute</p>
    <p class="over-attribute" style="color: red">Important, over an attribute</p>
    <p id="under-important" class="under-important">Under an important rule</p>
    <p id="under-query" class="under-query">Under a media query</p>
    <p class="specific order">By specificity</p>
    <p class="dropped">Without its own media query</p>
  </mj-text></mj-column></mj-section></mj-body>
</mjml>
`;

test("inline styles rank as if they were inlined, and the editor warns about them", async () => {
  const workspace = `inline-${runId}`;
  await apiOf(inject("server")).templates.put({ workspace, name: "styles", text: template, actor: "Ada" });
  const user = await User.create(browser, inject("console"));

  await user.open(`/w/${workspace}/templates/styles`);
  await user.sees(/is sent as a style sheet/);
  const paragraphs = user.page.frameLocator("iframe[title='HTML part']").locator("p");
  await paragraphs.first().waitFor();

  const colours = await paragraphs.evaluateAll((all) => all.map((one) => getComputedStyle(one).color));
  expect(colours).toEqual(Array.from({ length: 7 }, () => WINNER));
});
