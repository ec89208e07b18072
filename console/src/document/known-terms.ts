// The capitals of abbreviations and product names in labels that are made from names.

const abbreviations = ["API", "CRM", "ID", "SID", "SKU", "URL", "UTC"];
const products = ["HubSpot", "WooCommerce", "Zoho Books", "Zoho CRM", "Zoho Desk"];
const spellings = new Map([...products, ...abbreviations].map((term) => [term.toLowerCase(), term]));
const termPattern = new RegExp(String.raw`(?<![\p{L}\d])(?:${[...spellings.keys()].join("|")})(?![\p{L}\d])`, "giu");

/** Turns "Zoho books id" into "Zoho Books ID". */
export const spellKnownTerms = (label: string) =>
  label.replaceAll(termPattern, (term) => spellings.get(term.toLowerCase()) ?? term);
