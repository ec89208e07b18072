import { expect, test } from "vitest";
import { smsSize } from "./sms";

const textOfLength = (count: number) => "a".repeat(count);

test("the number of SMS segments depends on the message's alphabet", () => {
  const rows: [string, number][] = [
    ["", 0],
    [`${textOfLength(159)}ü`, 1],
    [`${textOfLength(159)}€`, 2],
    [textOfLength(306), 2],
    [`${textOfLength(152)}€${textOfLength(152)}`, 3],
    [`${textOfLength(69)}’`, 1],
    [`${textOfLength(69)}🎉`, 2],
    [`${textOfLength(134)}\``, 3],
  ];
  expect(rows.map(([text]) => smsSize(text).segments)).toEqual(rows.map(([, segments]) => segments));
  expect(smsSize("It’s 5 € 🎉").unicode).toEqual(["’", "🎉"]);
});
