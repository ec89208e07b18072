/** The outcome that counts as neither a conversion nor a drop-off. */
export const NEUTRAL_OUTCOME = "neutral";

/** The outcomes that every journey is offered. */
export const usualOutcomes = [NEUTRAL_OUTCOME, "converted", "lost"];
