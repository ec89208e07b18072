// Which columns of a list hold people's names and phone numbers.
import { type AudienceColumn, ColumnFormat, ColumnRole } from "../../../api/audiences/audiences";

/** The attributes under which Sojourn looks for these details, with their labels. */
export const personalDetails = [
  ["first_name", "First name"],
  ["last_name", "Last name"],
  ["name", "Full name"],
  ["phone", "Phone number"],
] as const;

const isPersonalDetail = (name: string) => personalDetails.some(([attribute]) => attribute === name);

/** The attribute name that a heading gives by itself, such as `prenom` for “Prénom”. */
const nameFromHeading = (heading: string) =>
  heading
    .normalize("NFD")
    .replaceAll(/(?<=[a-z])\p{M}+/giu, "")
    .normalize("NFC")
    .replaceAll(/(?<=\p{Ll})(?=\p{Lu})/gu, " ")
    .toLowerCase()
    .split(/[^\p{L}\p{N}]+/u)
    .filter((word) => word !== "")
    .join("_");

/** The position of the column that is imported under this name, or -1. */
export const findDetailColumn = (columns: readonly AudienceColumn[], attribute: string) =>
  columns.findIndex(
    ({ role, name }) => role !== ColumnRole.UNSPECIFIED && role !== ColumnRole.TOPIC && name === attribute,
  );

/** Whether the column holds a personal detail under another name than its heading gives. */
export const isRenamedDetail = ({ role, name, heading }: AudienceColumn) =>
  role === ColumnRole.ATTRIBUTE && isPersonalDetail(name) && nameFromHeading(heading) !== name;

/** A column that no longer holds a detail takes the name of its heading, or is left out if that is a detail's too. */
function withoutDetail(column: AudienceColumn): AudienceColumn {
  const name = nameFromHeading(column.heading);
  return name === "" || isPersonalDetail(name) ? { ...column, role: ColumnRole.UNSPECIFIED } : { ...column, name };
}

/** Imports the column at `chosen` as this attribute, or none if that is -1. */
export function assignDetail(columns: readonly AudienceColumn[], attribute: string, chosen: number): AudienceColumn[] {
  const current = findDetailColumn(columns, attribute);
  return columns.map((column, index) => {
    if (index === chosen)
      return { ...column, role: ColumnRole.ATTRIBUTE, name: attribute, format: ColumnFormat.UNSPECIFIED };
    return index === current ? withoutDetail(column) : column;
  });
}
