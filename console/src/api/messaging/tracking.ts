// The tracking of opens and clicks, and each reader's choice about it.

/** The attribute that holds a reader's choice. */
export const TRACKING_ATTRIBUTE = "email_tracking_consent";

/** The emails that could report an open or a click, and so the base of those rates. */
export const trackedCount = ({ sent, sentUntracked }: { sent: bigint; sentUntracked: bigint }) => sent - sentUntracked;
