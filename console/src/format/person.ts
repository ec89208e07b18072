// The attributes that hold a person's name, in their usual spellings.
export const FULL_NAME = /^(full_?)?name$/i;
export const FIRST_NAME = /^first_?name$/i;
export const LAST_NAME = /^last_?name$/i;
