// The flags with which a command reads a list as the form does.
import { shellQuote } from "../../../format/shell";
import { type AudienceColumn, ColumnFormat, ColumnRole } from "../../../api/audiences/audiences";
import type { ListImportOptions } from "../../../api/customers/imports";
import { isTrackingColumn } from "./columns";
import { isRenamedDetail } from "./personal-details";

/** The `--column` value for the uses of a column that the command does not propose. */
function unproposedColumnFlag(column: AudienceColumn) {
  const { heading, role, name, format } = column;
  if (isTrackingColumn(column)) return [`${heading}=tracking`];
  if (isRenamedDetail(column)) return [`${heading}=attribute:${name}:text`];
  if (role === ColumnRole.TOPIC) return [`${heading}=topic:${name}`];
  if (role === ColumnRole.ACCOUNT) return [`${heading}=account${format === ColumnFormat.LIST ? "::list" : ""}`];
  if (role === ColumnRole.ACCOUNT_ROLE) return [`${heading}=role`];
  if (role !== ColumnRole.ATTRIBUTE && role !== ColumnRole.DATA) return [];
  const target = `${heading}=${role === ColumnRole.DATA ? "data" : "attribute"}:${name}`;
  if (format === ColumnFormat.LIST) return [`${target}:list`];
  return format === ColumnFormat.LIST_REPLACE ? [`${target}:list-replace`] : [];
}

const linkFlag = ({ heading, linkedIdentifier }: AudienceColumn) =>
  linkedIdentifier === "" ? [] : [`${heading}=link:${linkedIdentifier}`];

const repeatFlag = (flag: string, values: readonly string[]) =>
  values.map((value) => ` --${flag} ${shellQuote(value)}`).join("");

export const listFlags = (list: Pick<ListImportOptions, "encoding" | "sheet" | "columns" | "consent" | "tags">) =>
  repeatFlag("encoding", list.encoding ? [list.encoding] : []) +
  repeatFlag("sheet", list.sheet ? [list.sheet] : []) +
  repeatFlag("column", [...list.columns.flatMap(unproposedColumnFlag), ...list.columns.flatMap(linkFlag)]) +
  repeatFlag("consent", list.consent) +
  repeatFlag("tag", list.tags);
