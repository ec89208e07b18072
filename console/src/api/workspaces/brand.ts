// The workspace's brand, and the built-in layout that the server derives from it.
import { clusterFeatureLevel } from "../access/session";

export const BRAND_LAYOUT = "@brand";
const BRAND_FEATURE_LEVEL = 11;
const PRIVACY_LINK_FEATURE_LEVEL = 12;

export const supportsBrand = () => clusterFeatureLevel() >= BRAND_FEATURE_LEVEL;

export const supportsPrivacyLink = () => clusterFeatureLevel() >= PRIVACY_LINK_FEATURE_LEVEL;
