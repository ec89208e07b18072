// The emails of the starter journeys, by template name. They promise nothing on the sender's behalf.
import type { Design } from "./designs";
import { button, heading, section, text, wrapInLiquidTag } from "./markup";

interface StarterEmail {
  subject: string;
  title: string;
  /** One paragraph of HTML. */
  message: string;
  /** A block that follows the message. */
  details?: string;
  /** The label of the button, if there is one. */
  action?: string;
  /** Whether the company's website will do as the button's link. Otherwise the author has to enter one. */
  opensWebsite?: boolean;
}

const ITEM_PLACEHOLDER = '{{ vars.item | default: "item" }}';
const TOPIC_PLACEHOLDER = '{{ vars.topic | default: "our webinar" }}';
const PROPERTY_PLACEHOLDER = '{{ vars.property | default: "the property" }}';

const cartItems = wrapInLiquidTag(
  "for item in vars.items",
  text(['{{ item.quantity | default: "1" }} × {{ item.name | default: "item" }}']),
);
const startTime = wrapInLiquidTag(
  "if vars.starts",
  text(['<strong>When:</strong> {{ vars.starts | date: "%A, %-d %B at %H:%M (%Z)" }}']),
);

export const starterEmails: ReadonlyMap<string, StarterEmail> = new Map(
  Object.entries<StarterEmail>({
    cart_saved: {
      subject: "We saved your cart",
      title: "Your cart is waiting",
      message: `You left the <strong>${ITEM_PLACEHOLDER}</strong> in your cart. You can pick up where you left off.`,
      details: cartItems,
      action: "Return to the shop",
      opensWebsite: true,
    },
    cart_reminder: {
      subject: `Still thinking about the ${ITEM_PLACEHOLDER}?`,
      title: "Still thinking it over?",
      message: `The <strong>${ITEM_PLACEHOLDER}</strong> is in your cart, whenever you’re ready.`,
      details: cartItems,
      action: "Return to the shop",
      opensWebsite: true,
    },
    cart_price_drop: {
      subject: `The ${ITEM_PLACEHOLDER} is now cheaper`,
      title: "The price has dropped",
      message: `Good news: the <strong>${ITEM_PLACEHOLDER}</strong> in your cart is down to {{ vars.price | money }}.`,
      action: "Return to the shop",
      opensWebsite: true,
    },
    loan_documents: {
      subject: "Next step: upload three documents",
      title: "Thank you for applying",
      message: "To review your application, we need a photo ID, your latest payslip and a recent bank statement.",
      action: "Upload documents",
    },
    loan_reminder: {
      subject: "We’re still missing some documents",
      title: "One step to go",
      message: "We can review your application as soon as we have your photo ID, payslip and bank statement.",
      action: "See what’s missing",
    },
    loan_offer: {
      subject: "Your loan is approved",
      title: "Your offer is ready",
      message: "Good news: we’ve approved your application, and your offer is ready to sign.",
      action: "Review your offer",
    },
    onboarding_welcome: {
      subject: "Welcome aboard",
      title: "Welcome aboard",
      message: `Thank you for choosing us. Let’s start with a short call to get your <strong>{{ vars.plan | default: "new" }}</strong> plan ready.`,
      action: "Choose a time",
    },
    onboarding_setup: {
      subject: "You’re nearly set up",
      title: "Nearly there",
      message: "Your account goes live as soon as you’ve finished setting it up and added a payment method.",
      action: "Finish setting up",
    },
    property_enquiry: {
      subject: `Your enquiry about ${PROPERTY_PLACEHOLDER}`,
      title: "Thank you for your enquiry",
      message: `We’ll be in touch about <strong>${PROPERTY_PLACEHOLDER}</strong>. You can also choose a time to see it.`,
      action: "Book a viewing",
    },
    property_viewing: {
      subject: `Your viewing of ${PROPERTY_PLACEHOLDER}`,
      title: "Your viewing is booked",
      message: `We look forward to showing you around <strong>${PROPERTY_PLACEHOLDER}</strong>.`,
      action: "See the time and directions",
    },
    property_sold: {
      subject: "Welcome home",
      title: "Congratulations!",
      message: `The contract is signed, your deposit has arrived, and <strong>${PROPERTY_PLACEHOLDER}</strong> is yours.`,
      action: "Arrange to collect your keys",
    },
    webinar_invitation: {
      subject: `You're invited: ${TOPIC_PLACEHOLDER}`,
      title: "You’re invited",
      message: `Join us for <strong>${TOPIC_PLACEHOLDER}</strong>, and bring your questions.`,
      details: startTime,
      action: "Save my seat",
    },
    webinar_confirmation: {
      subject: `You're registered for ${TOPIC_PLACEHOLDER}`,
      title: "Your seat is saved",
      message: `You’re registered for <strong>${TOPIC_PLACEHOLDER}</strong>. We’ll remind you before it starts.`,
      details: startTime,
      action: "Add to calendar",
    },
    webinar_reminder: {
      subject: `Starting soon: ${TOPIC_PLACEHOLDER}`,
      title: "See you soon",
      message: `A quick reminder that <strong>${TOPIC_PLACEHOLDER}</strong> starts soon.`,
      details: startTime,
      action: "Join the webinar",
    },
    webinar_thanks: {
      subject: "Thanks for joining us",
      title: "Thanks for joining us",
      message: `Thank you for attending <strong>${TOPIC_PLACEHOLDER}</strong>. We hope you found it useful.`,
      action: "Find out more",
      opensWebsite: true,
    },
    webinar_recording: {
      subject: "Sorry we missed you: here’s the recording",
      title: "Catch up in your own time",
      message: `Couldn’t make it to <strong>${TOPIC_PLACEHOLDER}</strong>? You can watch it whenever it suits you.`,
      action: "Watch the recording",
    },
  }),
);

const nudgeEmail: StarterEmail = {
  subject: "Can we help?",
  title: "Can we help?",
  message: "Everything is ready whenever you are. If something got in the way, just reply to this email.",
  action: "Pick up where you left off",
  opensWebsite: true,
};

/** The ready-made email for a template's name: that of a starter journey, or of a nudge from Path Finder. */
export const findStarterEmail = (name: string) =>
  name.startsWith("nudge_after") ? nudgeEmail : starterEmails.get(name);

export const starterDesign = ({ subject, title, message, details, action, opensWebsite }: StarterEmail): Design => ({
  title,
  subject,
  sections: ({ greeting, website }) => [
    section([
      heading(1, title),
      text([greeting, message]),
      ...(details ? [details] : []),
      ...(action ? [button(action, opensWebsite ? website : "", { align: "left" })] : []),
    ]),
  ],
});
