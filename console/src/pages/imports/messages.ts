// The file reader's messages name command-line flags. In the console, they should name its fields.
import { toSentence } from "../../format/states";

const adviceRewrites: [RegExp, string][] = [
  [/use --date-order day or --date-order month/, "choose the date order"],
  [/use --date-order (day|month)/, "set the date order to $1 first"],
  [/check --date-order.*/, "check the date order"],
  [/use --missing '(.*)'$/, "enter “$1” under Missing values"],
  [/use --gather '(.*?)'; .*/, "choose “$1” under Gather rows by"],
  [/use --order-total .*/, "choose it under Whole order’s total or under Each row’s amount"],
  [/name one with --order-total.*/, "choose one under Whole order’s total or Each row’s amount"],
  [/give it with --currency/, "enter it under Currency"],
  [/use --id '(.*)'$/, "choose “$1” as the ID"],
  [/write the column's name as ('.*:number')$/, "run the command below with $1 as the column's name"],
  [/ with --(sheet|entry)$/, " under Sheet or file"],
  [/ with --column$/, " under Address column"],
  [/ with --object-type$/, " under Object type"],
  [/ with --encoding/, " under Encoding"],
  [/, unless you add a prefix such as --type-prefix shop\./, ""],
  [/, or choose the columns with --data/, ""],
  [/add --consent .*/, "choose its meaning under Consent"],
  [/--time-zone/, "the time zone"],
];

export const rewordForConsole = (message: string) =>
  toSentence(adviceRewrites.reduce((text, [flag, field]) => text.replace(flag, field), message));

export const refersToCommand = (message: string) => rewordForConsole(message).includes("the command below");
