// A customer's identifiers, how each was linked, and those that belong to someone else.
import { useState } from "react";
import { navigate, type Identifier, Link } from "../../routing";
import { Button, ConfirmDialog, Tag, Time, useActorFields } from "../../components";
import { newIdempotencyId } from "../../format/ids";
import { formatList } from "../../format/numbers";
import { callWrite, type GetCustomerResponse, type IdentifierLink, refreshAll } from "../../api";
import { identifierText, Linking } from "../../api/customers/linking";
import style from "./executions.module.css";
import { MergeDialog } from "./merge";

function describeLinkCause({ cause }: IdentifierLink): string {
  if (cause.case === "signal") return `by ${cause.value.type} from ${cause.value.source}`;
  if (cause.case === "manual") return `by ${cause.value.actor} (${cause.value.reason})`;
  return "by a backfill";
}

/** The identifiers that were linked through this one, directly or not. */
function dependentIdentifiers(links: readonly IdentifierLink[], of: string): string[] {
  const direct = links.filter(({ through }) => identifierText(through) === of);
  return direct
    .map(({ identifier }) => identifierText(identifier))
    .flatMap((one) => [one].concat(dependentIdentifiers(links, one)));
}

interface UnlinkDialogProps {
  workspace: string;
  customer: Identifier;
  link: IdentifierLink;
  links: readonly IdentifierLink[];
  close: () => void;
}

function UnlinkDialog({ workspace, customer, link: { identifier }, links, close }: UnlinkDialogProps) {
  const who = useActorFields();
  const [id] = useState(newIdempotencyId);
  const text = identifierText(identifier);
  const others = dependentIdentifiers(links, text);
  const unlink = async () => {
    await callWrite(Linking.method.unlink, { workspace, identifier, id, actor: who.actor(), reason: who.reason });
    // The URL may name the identifier that was just unlinked, so switch to one that the customer keeps.
    navigate({ page: "customer", customer: { name: customer.name, value: customer.value } }, true);
    void refreshAll();
  };
  return (
    <ConfirmDialog
      title={`Unlink ${text}?`}
      verb="Unlink identifier"
      danger
      needs={who.needs}
      close={close}
      act={unlink}
      done={`${text} unlinked`}
    >
      <p>
        It becomes a separate customer{others.length > 0 && `, together with ${formatList(others)}`}, and keeps its
        earlier history and any opt-out. Journeys and attributes stay with {customer.value}. Signals will not link the
        two again.
      </p>
      {who.fields}
    </ConfirmDialog>
  );
}

interface IdentifierListProps {
  workspace: string;
  customer: Identifier;
  record: GetCustomerResponse;
  /** The names of the identifiers that the workspace links. */
  linkedNames: readonly string[];
}

export function IdentifierList({
  workspace,
  customer,
  record: { identifiers, links, conflicts },
  linkedNames,
}: IdentifierListProps) {
  const [merging, setMerging] = useState<string>();
  const [unlinking, setUnlinking] = useState<IdentifierLink>();
  const explained = new Set([...links, ...conflicts].map(({ identifier }) => identifierText(identifier)));
  const others = identifiers.slice(1).filter((identifier) => !explained.has(identifierText(identifier)));
  return (
    <>
      <ul className={style.known} aria-label="Identifiers">
        <li>
          <b>{identifierText(customer)}</b> <Tag tone="quiet">Primary</Tag>
        </li>
        {links.map((link) => {
          const text = identifierText(link.identifier);
          return (
            <li key={text}>
              <b>{text}</b>{" "}
              <Button
                needs="executions.override"
                small
                look="quiet"
                aria-label={`Unlink ${text}`}
                onClick={() => setUnlinking(link)}
              >
                Unlink…
              </Button>
              <small>
                Linked to {identifierText(link.through)} {describeLinkCause(link)} · <Time at={link.at} />
              </small>
            </li>
          );
        })}
        {conflicts.map(({ identifier, reason, at }) => {
          if (!identifier) return null;
          const text = identifierText(identifier);
          return (
            <li key={text}>
              <Link to={{ page: "customer", customer: { name: identifier.name, value: identifier.value } }}>
                {text}
              </Link>{" "}
              <Tag tone="warn" icon="warning">
                Conflict
              </Tag>{" "}
              <Button
                needs="executions.override"
                small
                look="quiet"
                aria-label={`Merge with ${text}`}
                onClick={() => setMerging(text)}
              >
                Merge…
              </Button>
              <small>
                Not linked: {reason} · <Time at={at} />
              </small>
            </li>
          );
        })}
        {others.map((identifier) => (
          <li key={identifierText(identifier)}>
            {identifierText(identifier)}
            <small>{linkedNames.includes(identifier.name) ? "Received, but not linked" : "Not used for linking"}</small>
          </li>
        ))}
      </ul>
      <p>
        <Button needs="executions.override" small onClick={() => setMerging("")}>
          Merge…
        </Button>
      </p>
      {merging !== undefined && (
        <MergeDialog workspace={workspace} into={customer} suggested={merging} close={() => setMerging(undefined)} />
      )}
      {unlinking && (
        <UnlinkDialog
          workspace={workspace}
          customer={customer}
          link={unlinking}
          links={links}
          close={() => setUnlinking(undefined)}
        />
      )}
    </>
  );
}
