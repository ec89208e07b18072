// Accounts and their members.
import { MEMBERS_FEATURE_LEVEL } from "../../document/feature-levels";
import { clusterFeatureLevel } from "../access/session";

export const supportsAccounts = () => clusterFeatureLevel() >= MEMBERS_FEATURE_LEVEL;
