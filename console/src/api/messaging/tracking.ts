// The tracking of opens and clicks, and each reader's choice about it.
import { clusterFeatureLevel } from "../access/session";

const TRACKING_CHOICE_FEATURE_LEVEL = 12;

/** The attribute that holds a reader's choice. */
export const TRACKING_ATTRIBUTE = "email_tracking_consent";

export const supportsTrackingChoice = () => clusterFeatureLevel() >= TRACKING_CHOICE_FEATURE_LEVEL;

/** The emails that could report an open or a click, and so the base of those rates. */
export const trackedCount = ({ sent, sentUntracked }: { sent: bigint; sentUntracked: bigint }) => sent - sentUntracked;
