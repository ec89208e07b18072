// The choices that narrow a broadcast by what its readers did: whom a resend is for, and which buyers are left out.
import { hasEmailFollowUps } from "../../api/access/session";
import { useResults } from "../../api/analytics/results";
import { SelectField } from "../../components";
import { pluralise } from "../../format/numbers";
import type { BroadcastChoices } from "./choices";

const SINCE_ORIGINAL = "original";
const DAYS = [1, 3, 7, 14, 30];

/** "Did not click" or "Did not open". */
export const resendCondition = ({ resendToNonClickers }: BroadcastChoices) =>
  resendToNonClickers ? "Did not click" : "Did not open";

function describeBuyers(sinceOriginal: boolean, days: number): string {
  const periods = [
    sinceOriginal && "since the original was sent",
    days > 0 && `in the last ${days === 1 ? "24 hours" : pluralise(days, "day")}`,
  ].filter(Boolean);
  return periods.length > 0 ? `Anyone who has ordered ${periods.join(" or ")}` : "";
}

/** Empty if no buyer is left out. */
export const describeExcludedBuyers = (content: BroadcastChoices) =>
  describeBuyers(content.excludeBuyersSinceOriginal, content.excludeBuyersDays);

interface BuyersFieldProps {
  workspace: string;
  content: BroadcastChoices;
  choose: (choices: Partial<BroadcastChoices>) => void;
}

export function BuyersField({ workspace, content, choose }: BuyersFieldProps) {
  const { resendOf, excludeBuyersSinceOriginal, excludeBuyersDays } = content;
  const countsPurchases = useResults({ workspace }, hasEmailFollowUps()).data?.countsPurchases;
  const chosen = describeExcludedBuyers(content);
  if (!countsPurchases && chosen === "") return null;

  // The API can set other periods, and both kinds at once.
  const days = [...new Set([...DAYS, excludeBuyersDays])].filter(Boolean).toSorted((a, b) => a - b);
  return (
    <SelectField
      label="Leave out buyers (optional)"
      value={excludeBuyersSinceOriginal ? SINCE_ORIGINAL : excludeBuyersDays}
      onChange={({ target: { value } }) =>
        choose({ excludeBuyersSinceOriginal: value === SINCE_ORIGINAL, excludeBuyersDays: Number(value) || 0 })
      }
    >
      <option value={0}>Nobody</option>
      {resendOf !== "" && (
        <option value={SINCE_ORIGINAL}>{excludeBuyersSinceOriginal ? chosen : describeBuyers(true, 0)}</option>
      )}
      {days.map((count) => (
        <option key={count} value={count}>
          {describeBuyers(false, count)}
        </option>
      ))}
    </SelectField>
  );
}
