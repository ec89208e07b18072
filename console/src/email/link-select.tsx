// Chooses the link that a condition on clicks is about.
import { type EmailSelection, useEmailLinks } from "../api/messaging/email-links";
import { Select } from "../components/conditions/controls";
import { filteredUrl } from "../document/condition";
import { linkFilter } from "../document/email-links";
import { useRoute } from "../routing";

interface LinkSelectProps {
  emails: EmailSelection;
  /** A `linkFilter`; empty for any link. */
  value: string;
  choose: (filter: string) => void;
}

export function LinkSelect({ emails, value, choose }: LinkSelectProps) {
  const links = useEmailLinks(useRoute().workspace, emails);
  const labels = new Map([["", links.error ? "any link (the links could not be loaded)" : "any link"]]);
  for (const link of links.data ?? []) {
    const filter = linkFilter(link);
    const target = link.isPrefix ? `any link that starts with ${link.url}` : link.url;
    labels.set(filter, link.label ? `${link.label} (${target})` : target);
  }
  if (!labels.has(value)) labels.set(value, filteredUrl(value));
  return <Select aria-label="Link" value={value} options={[...labels]} choose={choose} />;
}

/** The links of the emails that an `emailFilter` selects. */
export function FilteredLinkSelect({ email, ...select }: { email: string } & Omit<LinkSelectProps, "emails">) {
  const name = email.split('"')[1];
  const isTemplate = name !== undefined && email.startsWith("signal.data.template");
  return <LinkSelect {...select} emails={isTemplate ? { templates: [name] } : { journey: name }} />;
}
