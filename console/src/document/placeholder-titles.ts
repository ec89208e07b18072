/** The titles that the builder gives to new stages, such as "Wait 2". Nobody chose them, so pages don't show them. */

/** Written out, so that Home does not download the palette. A test compares the two. */
const stepNouns = new Set(
  [
    ["Wait", "Wait for signal", "Wait for inactivity", "Branch", "Split", "SMS", "Set attribute", "Unsubscribe"],
    [
      "Email",
      "Add tag",
      "Remove tag",
      "Task",
      "Webhook",
      "Signal",
      "Worker",
      "Update",
      "Create",
      "Convert",
      "Tag",
      "Log",
    ],
    ["Send email", "Create task", "Call webhook", "Send signal", "Call worker", "Write to log"],
    ["Update", "Create", "Convert", "Tag"].map((verb) => `${verb} CRM record`),
  ].flat(),
);

export const isPlaceholderTitle = (title: string) =>
  stepNouns.has(/^(.+?) \d+(?: copy(?: \d+)?)*$/.exec(title)?.[1] ?? "");

/** For a notice about a stage that is known only from the journey's text, without the subjects of its emails. */
export const titleOr = (stage: { title: string } | undefined, otherwise: string) =>
  stage && !isPlaceholderTitle(stage.title) ? stage.title : otherwise;
