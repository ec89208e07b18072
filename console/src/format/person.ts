// The attributes that hold a person's name, in their usual spellings.
export const FULL_NAME_PATTERN = /^(full_?)?name$/i;
export const FIRST_NAME_PATTERN = /^first_?name$/i;
export const LAST_NAME_PATTERN = /^last_?name$/i;
