// The columns of the customer list, and the user's choice of attributes to show.
import { useState } from "react";
import { Link } from "../../routing";
import { type Column, MutedText, Tag, Time } from "../../components";
import { humaniseId } from "../../format/states";
import { ConsentState, type CustomerSummary } from "../../api";
import { describeConsent, describeMissingConsent } from "../../api/messaging/suppressions";
import style from "./customers.module.css";

export const customerKey = ({ identifiers: [key] }: CustomerSummary) => `${key?.value} ${key?.name}`;

const tagsColumn: Column<CustomerSummary> = {
  key: "tags",
  title: "Tags",
  render: ({ tags }) => <span className={style.cell}>{tags.join(", ") || <MutedText>–</MutedText>}</span>,
};

function ConsentCell({ customer: { consent, unsubscribed } }: { customer: CustomerSummary }) {
  const missing = describeMissingConsent(consent?.state);
  if (missing) return <Tag tone={missing.tone}>{missing.label}</Tag>;
  if (consent?.phoneOnly) return <Tag tone="warn">No texts</Tag>;
  if (unsubscribed || consent?.unsubscribedAt !== undefined) return <Tag tone="warn">Unsubscribed</Tag>;
  if (!consent) return <MutedText>Unknown</MutedText>;
  if (consent.blocks.length > 0) return <Tag tone="bad">Suppressed</Tag>;
  const { label } = describeConsent(consent);
  const hasConsented = consent.state === ConsentState.SUBSCRIBED || consent.resubscribedAt !== undefined;
  return hasConsented ? <Tag tone="good">{label}</Tag> : <MutedText>{label}</MutedText>;
}

interface ColumnOptions {
  attributes: readonly string[];
  journeyTitle: (journey: string) => string;
  isSearch: boolean;
  hasTags: boolean;
}

export function customerColumns({
  attributes,
  journeyTitle,
  isSearch,
  hasTags,
}: ColumnOptions): Column<CustomerSummary>[] {
  const matches: Column<CustomerSummary> = {
    key: "matches",
    title: "Matching attributes",
    render: (customer) => (
      <span className={style.cell}>
        {Object.entries(customer.matches).map(([name, value]) => (
          <span key={name}>
            <MutedText>{humaniseId(name)}</MutedText> {value}
          </span>
        ))}
      </span>
    ),
  };
  return [
    {
      key: "customer",
      title: "Customer",
      main: true,
      render: ({ identifiers: [key, ...others] }) =>
        key && (
          <span className={style.cell}>
            <Link to={{ page: "customer", customer: { name: key.name, value: key.value } }}>{key.value}</Link>
            {others.length > 0 && <small>{others.map(({ value }) => value).join(" · ")}</small>}
          </span>
        ),
    },
    { key: "name", title: "Name", render: ({ name }) => <span className={style.cell}>{name}</span> },
    ...(hasTags ? [tagsColumn] : []),
    ...attributes
      .filter((name) => !hasTags || name !== "tags")
      .map((name): Column<CustomerSummary> => ({
        key: `attribute ${name}`,
        title: humaniseId(name),
        render: (customer) => (
          <span className={style.cell}>
            {Object.hasOwn(customer.attributes, name) ? customer.attributes[name] : <MutedText>–</MutedText>}
          </span>
        ),
      })),
    {
      key: "journeys",
      title: "In journeys",
      render: ({ journeys }) => journeys.map(journeyTitle).join(", ") || <MutedText>–</MutedText>,
    },
    { key: "consent", title: "Consent", render: (customer) => <ConsentCell customer={customer} /> },
    {
      key: "activity",
      title: "Last activity",
      render: ({ lastActivityAt, lastOwnActivityAt: at = lastActivityAt }) =>
        at === undefined ? <MutedText>–</MutedText> : <Time at={at} />,
    },
    ...(isSearch ? [matches] : []),
  ];
}

/** The attributes that are shown as columns. This browser remembers them for each workspace. */
export function useChosenAttributes(workspace: string) {
  const key = `customer columns ${workspace}`;
  const [chosen, setChosen] = useState(() => localStorage.getItem(key)?.split("\n").filter(Boolean) ?? []);
  const toggle = (name: string) => {
    const next = chosen.includes(name) ? chosen.filter((other) => other !== name) : [...chosen, name];
    localStorage.setItem(key, next.join("\n"));
    setChosen(next);
  };
  return [chosen, toggle] as const;
}
