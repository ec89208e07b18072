// The connected applications, and the presets for connecting more.
import { useState } from "react";
import { navigate, Link, type WorkspaceRoute } from "../../routing";
import { Journeys, useRead } from "../../api";
import { useCan } from "../../api/access/can";
import { type Hook, Hooks } from "../../api/integrations/hooks";
import { type Integration, Integrations, type Preset } from "../../api/integrations/integrations";
import {
  CliEquivalent,
  Button,
  buttonClass,
  type Column,
  Notice,
  Page,
  Panel,
  MutedText,
  ReadResult,
  Table,
  Tag,
  Time,
} from "../../components";
import { LastDelivery } from "../../components/last-delivery";
import { pluralise } from "../../format/numbers";
import { humaniseId } from "../../format/states";
import { ConnectionPage } from "./connection/connection";
import type { SaveOutcome } from "./connection/outcome";
import { ConnectSegmentDialog } from "./connection/segment-dialog";
import { StateTag } from "./endpoints";
import {
  AddCustomIntegrationDialog,
  ConnectDialog,
  PutIntegrationDialog,
  RemoveIntegrationDialog,
} from "./integration-form";
import own from "./integrations.module.css";
import style from "./settings.module.css";

function describeCapabilities(
  { signals, operations }: Preset,
  { incoming, outgoing }: Pick<Preset, "incoming" | "outgoing">,
) {
  const received = signals.length > 0 ? pluralise(signals.length, "signal") : "signals";
  const sent = operations.length > 0 ? pluralise(operations.length, "operation") : "webhooks";
  return [...(incoming ? [received] : []), ...(outgoing ? [sent] : [])].join(" · ");
}

/** An application that can be connected. */
interface Application {
  title: string;
  description: string;
  offers: string;
  isConnected: boolean;
  /** Absent if the user may not connect it. */
  connect?: () => void;
}

const ApplicationCard = ({ title, description, offers, isConnected, connect }: Application) => (
  <li>
    <div>
      <span className={own.initial} aria-hidden>
        {title.charAt(0)}
      </span>
      <h3>{title}</h3>
      {isConnected && (
        <Tag tone="good" icon="check">
          Connected
        </Tag>
      )}
    </div>
    <p>{description}</p>
    <div>
      <MutedText>{offers}</MutedText>
      {connect && (
        <Button small aria-label={`Connect ${title}…`} onClick={connect}>
          Connect…
        </Button>
      )}
    </div>
  </li>
);

type OpenDialog = { connecting: Preset } | { editing: Integration } | { removing: string } | "custom" | "segment";

export default function IntegrationsPage({ place }: { place: Extract<WorkspaceRoute, { page: "integrations" }> }) {
  const { workspace } = place;
  const mayWrite = useCan("endpoints.write");
  const mayDefine = useCan("signals.define");
  const read = useRead(Integrations.method.list, { workspace });
  const presets = useRead(Integrations.method.listPresets, { workspace }, { every: 600_000 });
  const states = useRead(Journeys.method.listEndpoints, { workspace }).data?.states;
  const hooks = useRead(Hooks.method.list, { workspace, activity: true }).data;
  const [open, setOpen] = useState<OpenDialog>();
  const [outcome, setOutcome] = useState<SaveOutcome>();
  const integrations = read.data?.integrations ?? [];
  const outdated = integrations.filter((one) => one.outdated).map(({ name }) => name);
  const chosen = integrations.find(({ name }) => name === place.at);
  const ownHooks = hooks?.hooks.filter((hook) => !integrations.some(({ name }) => name === hook.name)) ?? [];
  const writeKeys = ownHooks.filter((hook) => hook.writeKey);

  const close = () => setOpen(undefined);
  const saved = (next: SaveOutcome) => {
    setOutcome(next);
    navigate({ ...place, at: next.name });
    window.scrollTo(0, 0);
  };
  const form = { workspace, close, saved, taken: [...integrations, ...ownHooks].map(({ name }) => name) };
  const renderDialog = () => {
    if (open === undefined) return null;
    if (open === "custom") return <AddCustomIntegrationDialog {...form} />;
    if (open === "segment") return <ConnectSegmentDialog {...form} />;
    if ("connecting" in open) return <ConnectDialog {...form} preset={open.connecting} />;
    if ("editing" in open)
      return (
        open.editing.preset && (
          <PutIntegrationDialog {...form} preset={open.editing.preset} integration={open.editing} />
        )
      );
    return (
      <RemoveIntegrationDialog {...form} name={open.removing} removed={() => navigate({ page: "integrations" })} />
    );
  };
  const changeButtons = (integration: Integration, small: boolean) =>
    mayWrite && (
      <>
        <Button small={small} onClick={() => setOpen({ editing: integration })}>
          Edit…
        </Button>
        <Button small={small} onClick={() => setOpen({ removing: integration.name })}>
          Remove…
        </Button>
      </>
    );

  const connection = chosen ?? writeKeys.find(({ name }) => name === place.at);
  if (connection)
    return (
      <ConnectionPage
        key={connection.name}
        workspace={workspace}
        name={connection.name}
        integration={chosen}
        outcome={outcome?.name === connection.name ? outcome : undefined}
        setOutcome={setOutcome}
        actions={
          <>
            <Link to={{ page: "integrations" }} className={buttonClass()}>
              All integrations
            </Link>
            {chosen && changeButtons(chosen, false)}
          </>
        }
      >
        {renderDialog()}
      </ConnectionPage>
    );

  const segment: Application = {
    title: "Segment",
    description: "Receive your own product’s users and events from Segment’s or RudderStack’s libraries.",
    offers: "Your own signals",
    isConnected: writeKeys.length > 0,
    connect: mayDefine ? () => setOpen("segment") : undefined,
  };
  const applicationOf = (preset: Preset): Application => ({
    title: preset.title,
    description: preset.description,
    offers: describeCapabilities(preset, preset),
    isConnected: integrations.some((one) => one.preset?.name === preset.name),
    connect: mayWrite ? () => setOpen({ connecting: preset }) : undefined,
  });
  const columns: Column<Integration>[] = [
    { key: "name", title: "Name", main: true, render: ({ name }) => <Link to={{ ...place, at: name }}>{name}</Link> },
    { key: "preset", title: "Application", render: ({ preset }) => preset?.title },
    { key: "offers", title: "Offers", render: (one) => one.preset && describeCapabilities(one.preset, one) },
    {
      key: "last",
      title: "Last delivery",
      render: ({ name, incoming }) => hooks && incoming && <LastDelivery activity={hooks.activity[name]} />,
    },
    {
      key: "state",
      title: "Outgoing calls",
      render: (one) => {
        const state = states?.find(({ name }) => name === one.name);
        return (
          one.outgoing && (
            <span>
              <StateTag state={state} />{" "}
              {state?.lastDoneAt !== undefined && (
                <MutedText>
                  last succeeded <Time at={state.lastDoneAt} />
                </MutedText>
              )}
            </span>
          )
        );
      },
    },
    {
      key: "buttons",
      title: "Actions",
      silent: true,
      render: (integration) => <span className={style.buttons}>{changeButtons(integration, true)}</span>,
    },
  ];
  const hookColumns: Column<Hook>[] = [
    {
      key: "name",
      title: "Name",
      main: true,
      render: ({ name }) => <Link to={{ page: "integrations", at: name }}>{humaniseId(name)}</Link>,
    },
    { key: "last", title: "Last delivery", render: ({ name }) => <LastDelivery activity={hooks?.activity[name]} /> },
  ];
  return (
    <Page title="Integrations" named="Integrations">
      {outdated.length > 0 && (
        <Notice tone="warn">
          The preset has changed for {outdated.join(", ")}. An older preset may miss opt-outs or use the wrong address.
          To update an integration, choose “Edit…” and save it, then subscribe to the events that its instructions name.
        </Notice>
      )}
      {(integrations.length > 0 || read.error) && (
        <Panel title="Connected applications" flush>
          <ReadResult read={read}>
            {() => (
              <Table
                caption="Connected applications"
                columns={columns}
                rows={integrations}
                keyOf={({ name }) => name}
              />
            )}
          </ReadResult>
        </Panel>
      )}
      {read.data && writeKeys.length > 0 && (
        <Panel title="Segment write keys" flush>
          <Table caption="Segment write keys" columns={hookColumns} rows={writeKeys} keyOf={({ name }) => name} />
        </Panel>
      )}
      <Panel
        title="Connect an application"
        beside={
          mayWrite && (
            <Button small onClick={() => setOpen("custom")}>
              Add your own preset…
            </Button>
          )
        }
      >
        <ReadResult read={presets}>
          {(all) => (
            <ul className={own.presets}>
              {[...all.presets.map(applicationOf), segment]
                .toSorted((a, b) => a.title.localeCompare(b.title))
                .map((application) => (
                  <ApplicationCard key={application.title} {...application} />
                ))}
            </ul>
          )}
        </ReadResult>
      </Panel>
      <CliEquivalent>sojourn integration list</CliEquivalent>
      {renderDialog()}
    </Page>
  );
}
