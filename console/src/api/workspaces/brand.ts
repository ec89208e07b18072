// The workspace's brand, and the built-in layout that the server derives from it.

export const BRAND_LAYOUT = "@brand";
