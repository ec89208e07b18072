// The ready-made designs. Their own colours are neutral: buttons, links and illustrations take the brand's.
// Every claim that only the sender can make is marked "[Replace: …]", which the server warns about.
import { button, column, columns, divider, heading, picture, section, text } from "./markup";

/** What a ready-made email knows about the workspace. */
export interface DesignValues {
  /** Such as `Hi {{ customer.first_name | default: "there" }},`. */
  greeting: string;
  /** Empty if the company has none. */
  website: string;
}

export interface Design {
  title: string;
  subject: string;
  sections: (values: DesignValues) => string[];
}

const CENTRED = { align: "center" };
const ALIGN_LEFT = { align: "left" };
const ALIGN_MIDDLE = { "vertical-align": "middle" };
const ROUNDED_CORNERS = { "border-radius": "8px" };
const MUTED_TEXT_STYLE = { color: "#4b5563", "font-size": "15px" };
const OVERLINE_TEXT_STYLE = {
  color: "#6b7280",
  "font-size": "12px",
  "font-weight": "bold",
  "letter-spacing": "2px",
  "text-transform": "uppercase",
  "line-height": "1",
};
const LARGE_PADDING = { padding: "20px 16px" };
const LIGHT_SECTION_STYLE = { ...LARGE_PADDING, "background-color": "#f9fafb" };
const DARK_SECTION_STYLE = { padding: "28px 16px", "background-color": "#111827" };

const banner = (name: string, alt: string) => section([picture(name, alt, { padding: "0" })], { padding: "8px 0 0 0" });
const plantPicture = (alignment = ALIGN_LEFT) =>
  picture("sample_plant.gif", "A potted plant", { ...ROUNDED_CORNERS, ...alignment });
const cupPicture = (alignment = ALIGN_LEFT) =>
  picture("sample_cup.gif", "A cup on two books", { ...ROUNDED_CORNERS, ...alignment });

const headingWithText = (title: string, words: string, alignment = {}, level: 2 | 3 = 2) => [
  heading(level, title, alignment),
  text([words], { ...MUTED_TEXT_STYLE, ...alignment, padding: "0 16px 12px 16px" }),
];

export const blankDesign: Design = {
  title: "Blank",
  subject: "",
  sections: ({ greeting }) => [section([text([greeting])])],
};

const welcomeSections = (greeting: string, buttons: readonly string[]) => [
  banner("banner_hills.gif", "The sun rising over hills"),
  section(
    [
      heading(1, "We’re glad you’re here", CENTRED),
      text([greeting, "Thank you for joining us. Here are three good ways to begin."], CENTRED),
      ...buttons,
    ],
    LARGE_PADDING,
  ),
  columns(
    [
      column(headingWithText("Explore", "See what’s new, and find your favourites.", CENTRED)),
      column(headingWithText("Follow", "Add us to your contacts for news.", CENTRED)),
      column(headingWithText("Ask", "We’re always happy to help.", CENTRED)),
    ],
    LIGHT_SECTION_STYLE,
  ),
  section([text(["See you soon!"], { ...MUTED_TEXT_STYLE, ...CENTRED })], { padding: "20px 16px 0 16px" }),
];

export const welcomeDesign: Design = {
  title: "Welcome",
  subject: "Welcome! We’re glad you’re here",
  sections: ({ greeting, website }) => welcomeSections(greeting, [button("Get started", website)]),
};

/** Can be sent without editing, because it has no button unless there is a website to lead to. */
export const finishedWelcomeDesign: Design = {
  ...welcomeDesign,
  sections: (values) => (values.website === "" ? welcomeSections(values.greeting, []) : welcomeDesign.sections(values)),
};

const newsletterDesign: Design = {
  title: "Newsletter",
  subject: "What’s new this month",
  sections: ({ greeting, website }) => [
    section([
      divider,
      text(["The newsletter"], OVERLINE_TEXT_STYLE),
      heading(1, "What’s new this month"),
      picture("banner_hills.gif", "The sun rising over hills", ROUNDED_CORNERS),
      text([greeting, "[Replace: your main story. Say what has happened, and why it matters to your readers.]"]),
      button("Read the story", "", ALIGN_LEFT),
      divider,
    ]),
    columns([
      column([
        plantPicture(),
        ...headingWithText("Behind the scenes", "[Replace: something that you have been working on.]"),
      ]),
      column([cupPicture(), ...headingWithText("Worth a read", "[Replace: an article, a tip or a customer’s story.]")]),
    ]),
    section([divider, heading(2, "There’s more on our website", CENTRED), button("Take a look", website)]),
  ],
};

const offerDesign: Design = {
  title: "Offer",
  subject: "A little something for you",
  sections: ({ greeting, website }) => [
    banner("banner_gifts.gif", "Three wrapped gifts"),
    section(
      [
        text(["For a limited time"], { ...OVERLINE_TEXT_STYLE, ...CENTRED, color: "#d1d5db" }),
        heading(1, "A little something for you", { ...CENTRED, color: "#ffffff" }),
        text([greeting, "[Replace: your offer, its code and when it ends.]"], { ...CENTRED, color: "#e5e7eb" }),
        button("Shop the offer", website, { "background-color": "#ffffff", color: "#111827" }),
      ],
      DARK_SECTION_STYLE,
    ),
    section([heading(2, "Our picks", CENTRED)], { padding: "24px 16px 4px 16px" }),
    columns([
      column([
        plantPicture(CENTRED),
        ...headingWithText("Just arrived", "[Replace: a product and its price]", CENTRED, 3),
        button("Shop now", ""),
      ]),
      column([
        cupPicture(CENTRED),
        ...headingWithText("A favourite", "[Replace: a product and its price]", CENTRED, 3),
        button("Shop now", ""),
      ]),
    ]),
  ],
};

const invitationDesign: Design = {
  title: "Invitation",
  subject: "You’re invited",
  sections: ({ greeting }) => [
    banner("banner_tiles.gif", "A pattern of tiles"),
    section(
      [
        text(["Save the date"], { ...OVERLINE_TEXT_STYLE, ...CENTRED }),
        heading(1, "You’re invited", CENTRED),
        text([greeting, "[Replace: what the event is, and what guests will take away.]"], CENTRED),
      ],
      LARGE_PADDING,
    ),
    columns(
      [
        column(headingWithText("When", "[Replace: the date and time]", CENTRED)),
        column(headingWithText("Where", "[Replace: the place, or online]", CENTRED)),
      ],
      LIGHT_SECTION_STYLE,
    ),
    section([button("Save my seat", ""), text(["We hope to see you there."], { ...MUTED_TEXT_STYLE, ...CENTRED })], {
      padding: "20px 16px 0 16px",
    }),
  ],
};

const announcementDesign: Design = {
  title: "Announcement",
  subject: "Say hello to something new",
  sections: ({ greeting, website }) => [
    section(
      [
        text(["Just launched"], { ...OVERLINE_TEXT_STYLE, color: "#d1d5db" }),
        heading(1, "Say hello to something new", { color: "#ffffff" }),
        text([greeting, "[Replace: what you are launching, in one sentence.]"], { color: "#e5e7eb" }),
      ],
      DARK_SECTION_STYLE,
    ),
    columns(
      [
        column([plantPicture()], ALIGN_MIDDLE),
        column(headingWithText("Why we made it", "[Replace: the problem that it solves.]"), ALIGN_MIDDLE),
      ],
      { padding: "24px 16px 0 16px" },
    ),
    columns([
      column([cupPicture()], ALIGN_MIDDLE),
      column(headingWithText("How to try it", "[Replace: the first step to take.]"), ALIGN_MIDDLE),
    ]),
    section([divider, button("See what’s new", website)]),
  ],
};

export const designs: readonly Design[] = [
  welcomeDesign,
  newsletterDesign,
  offerDesign,
  invitationDesign,
  announcementDesign,
];
