// The connected applications, the details of one, and the presets for connecting more.
import { useState } from "react";
import { navigate, Link, type WorkspaceRoute } from "../../routing";
import { type EndpointOperation, Journeys, useRead } from "../../api";
import { useCan } from "../../api/access/can";
import { type Hook, Hooks } from "../../api/integrations/hooks";
import { ConsentQuestion } from "../../consent/question";
import { type Integration, Integrations, type Preset, type PresetSignal } from "../../api/integrations/integrations";
import { type Secret, useSecrets } from "../../api/integrations/secrets";
import {
  CliEquivalent,
  Button,
  buttonClass,
  type Column,
  CopyableCommand,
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
import { credentialLabel } from "./credentials";
import { StateTag } from "./endpoints";
import { AddCustomIntegrationDialog, PutIntegrationDialog, RemoveIntegrationDialog } from "./integration-form";
import own from "./integrations.module.css";
import { SetSecretDialog } from "./secret-dialogs";
import style from "./settings.module.css";

const renderInlineCode = (text: string) =>
  text.split("`").map((part, index) => (index % 2 === 1 ? <code key={`${index} ${part}`}>{part}</code> : part));

const signalColumns: Column<PresetSignal>[] = [
  { key: "type", title: "Signal", main: true, render: ({ type }) => <code>{type}</code> },
  { key: "title", title: "Sent when", render: ({ title }) => title },
  { key: "identifiers", title: "Identifiers", render: ({ identifiers }) => identifiers.join(", ") },
];

const operationColumns: Column<EndpointOperation>[] = [
  { key: "name", title: "Operation", main: true, render: ({ name }) => <code>{name}</code> },
  { key: "description", title: "Description", render: ({ description }) => renderInlineCode(description) },
  {
    key: "inputs",
    title: "Required inputs",
    render: ({ inputs }) => inputs.flatMap(({ name, optional }) => (optional ? [] : name)).join(", "),
  },
];

function describeCapabilities(
  { signals, operations }: Preset,
  { incoming, outgoing }: Pick<Preset, "incoming" | "outgoing">,
) {
  const received = signals.length > 0 ? pluralise(signals.length, "signal") : "signals";
  const sent = operations.length > 0 ? pluralise(operations.length, "operation") : "webhooks";
  return [...(incoming ? [received] : []), ...(outgoing ? [sent] : [])].join(" · ");
}

/** Asks for the stored secrets that an integration names but nobody has entered. */
function MissingSecrets({ workspace, integration }: { workspace: string; integration: Integration }) {
  const store = useSecrets(workspace);
  const [setting, setSetting] = useState<Secret>();
  return (
    <>
      {integration.credentials.map(({ name, file }) => {
        const secret = store.all.find((one) => file === `secret:${one.name}` && one.savedAt === undefined);
        if (!secret) return null;
        const label = credentialLabel(name).toLowerCase();
        return (
          <Notice key={name} tone="warn">
            {name === "webhook_secret"
              ? `Add the webhook URL to ${integration.preset?.title}, then enter the secret that it signs with. Until then, its webhooks are refused.`
              : `Calls fail until you enter the ${label}.`}{" "}
            {store.canStore && (
              <Button small onClick={() => setSetting(secret)}>
                Enter {label}…
              </Button>
            )}
          </Notice>
        );
      })}
      {setting && <SetSecretDialog store={store} secret={setting} close={() => setSetting(undefined)} />}
    </>
  );
}

/** A shop reports orders, and so brings in buyers who may never have been asked for consent. */
const isShop = ({ signals }: Preset) => signals.some(({ type }) => /\borders?\b/i.test(type));

function IntegrationDetails({
  workspace,
  integration,
  preset,
}: {
  workspace: string;
  integration: Integration;
  preset: Preset;
}) {
  const { name, incoming, outgoing } = integration;
  const maySeeUrl = useCan("signals.define");
  const hook = useRead(Hooks.method.get, { workspace, name }, { when: incoming && maySeeUrl }).data;
  return (
    <>
      {incoming && isShop(preset) && <ConsentQuestion workspace={workspace} />}
      {incoming && (
        <Panel
          title={`Signals from ${name}`}
          beside={maySeeUrl && <Link to={{ page: "hooks", at: name }}>Recent deliveries</Link>}
        >
          <div className={style.section}>
            {hook && (
              <>
                <p>Have {preset.title} send its webhooks to this URL, and keep it secret:</p>
                <CopyableCommand what="the webhook URL">{hook.address}</CopyableCommand>
              </>
            )}
            {preset.setup !== "" && <p className={own.setup}>{renderInlineCode(preset.setup)}</p>}
            {preset.signals.length > 0 && (
              <Table caption="Signals" columns={signalColumns} rows={preset.signals} keyOf={({ type }) => type} />
            )}
          </div>
        </Panel>
      )}
      {outgoing && (
        <Panel
          title={`Operations of ${name}`}
          beside={<Link to={{ page: "settings", part: "endpoints", at: name }}>Limits and failed actions</Link>}
        >
          <div className={style.section}>
            <p>
              Requests go to <code>{integration.url}</code>. In the builder, choose an operation under “Add action”.
            </p>
            {preset.operations.length > 0 && (
              <Table caption="Operations" columns={operationColumns} rows={preset.operations} keyOf={(op) => op.name} />
            )}
          </div>
        </Panel>
      )}
    </>
  );
}

type OpenDialog = { preset: Preset; integration?: Integration } | { removing: string } | "custom";

export default function IntegrationsPage({ place }: { place: Extract<WorkspaceRoute, { page: "integrations" }> }) {
  const { workspace } = place;
  const mayWrite = useCan("endpoints.write");
  const read = useRead(Integrations.method.list, { workspace });
  const presets = useRead(Integrations.method.listPresets, { workspace }, { every: 600_000 });
  const states = useRead(Journeys.method.listEndpoints, { workspace }).data?.states;
  const hooks = useRead(Hooks.method.list, { workspace, activity: true }).data;
  const [open, setOpen] = useState<OpenDialog>();
  const [warned, setWarned] = useState<{ name: string; warnings: string[] }>();
  const integrations = read.data?.integrations ?? [];
  const outdated = integrations.filter((one) => one.outdated).map(({ name }) => name);
  const chosen = integrations.find(({ name }) => name === place.at);
  const ownHooks = hooks?.hooks.filter((hook) => !integrations.some(({ name }) => name === hook.name)) ?? [];
  const close = () => setOpen(undefined);
  const handleSaved = (
    name: string,
    { warnings, secretWarnings }: { warnings: string[]; secretWarnings: string[] },
  ) => {
    // Missing secrets have their own notice, which goes away once they are entered.
    setWarned({ name, warnings: warnings.filter((warning) => !secretWarnings.includes(warning)) });
    navigate({ ...place, at: name });
    window.scrollTo(0, 0);
  };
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
      render: (integration) =>
        mayWrite && (
          <span className={style.buttons}>
            <Button small onClick={() => integration.preset && setOpen({ preset: integration.preset, integration })}>
              Edit…
            </Button>
            <Button small onClick={() => setOpen({ removing: integration.name })}>
              Remove…
            </Button>
          </span>
        ),
    },
  ];
  const hookColumns: Column<Hook>[] = [
    {
      key: "name",
      title: "Name",
      main: true,
      render: ({ name }) => <Link to={{ page: "hooks", at: name }}>{humaniseId(name)}</Link>,
    },
    {
      key: "kind",
      title: "Kind",
      render: ({ writeKey, form }) => (form ? "Sign-up form" : writeKey ? "Segment write key" : "Incoming webhook"),
    },
    { key: "last", title: "Last delivery", render: ({ name }) => <LastDelivery activity={hooks?.activity[name]} /> },
  ];
  return (
    <Page
      title="Integrations"
      named="Integrations"
      actions={
        <>
          <Link to={{ page: "hooks" }} className={buttonClass()}>
            Incoming webhooks
          </Link>
          <Link to={{ page: "settings", part: "endpoints" }} className={buttonClass()}>
            Outgoing endpoints
          </Link>
        </>
      }
    >
      {outdated.length > 0 && (
        <Notice tone="warn">
          The preset has changed for {outdated.join(", ")}. An older preset may miss opt-outs or use the wrong address.
          To update an integration, choose “Edit…” and save it, then subscribe to the events that its instructions name.
        </Notice>
      )}
      {(integrations.length > 0 || read.error) && (
        <Panel
          title="Connected applications"
          flush
          beside={chosen && <Link to={{ page: "integrations" }}>Connect another application</Link>}
        >
          <ReadResult read={read}>
            {() => (
              <Table
                caption="Connected applications"
                columns={columns}
                rows={integrations}
                keyOf={({ name }) => name}
                chosen={({ name }) => name === place.at}
              />
            )}
          </ReadResult>
        </Panel>
      )}
      {chosen &&
        warned?.name === chosen.name &&
        warned.warnings.map((warning) => (
          <Notice key={warning} tone="warn">
            {renderInlineCode(warning.replace(/^./, (first) => first.toUpperCase()))}
          </Notice>
        ))}
      {chosen && <MissingSecrets workspace={workspace} integration={chosen} />}
      {chosen?.preset && <IntegrationDetails workspace={workspace} integration={chosen} preset={chosen.preset} />}
      {!chosen && read.data && ownHooks.length > 0 && (
        <Panel title="Your own connections" flush>
          <Table caption="Your own connections" columns={hookColumns} rows={ownHooks} keyOf={({ name }) => name} />
        </Panel>
      )}
      {!chosen && (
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
                {all.presets.map((preset) => (
                  <li key={preset.name}>
                    <div>
                      <span className={own.initial} aria-hidden>
                        {preset.title.charAt(0)}
                      </span>
                      <h3>{preset.title}</h3>
                      {integrations.some((one) => one.preset?.name === preset.name) && (
                        <Tag tone="good" icon="check">
                          Connected
                        </Tag>
                      )}
                    </div>
                    <p>{preset.description}</p>
                    <div>
                      <MutedText>{describeCapabilities(preset, preset)}</MutedText>
                      {mayWrite && (
                        <Button small aria-label={`Connect ${preset.title}…`} onClick={() => setOpen({ preset })}>
                          Connect…
                        </Button>
                      )}
                    </div>
                  </li>
                ))}
              </ul>
            )}
          </ReadResult>
        </Panel>
      )}
      <CliEquivalent>sojourn integration list</CliEquivalent>
      {open === "custom" && <AddCustomIntegrationDialog workspace={workspace} close={close} saved={handleSaved} />}
      {typeof open === "object" &&
        ("removing" in open ? (
          <RemoveIntegrationDialog workspace={workspace} name={open.removing} close={close} />
        ) : (
          <PutIntegrationDialog
            {...open}
            workspace={workspace}
            taken={integrations.map(({ name }) => name)}
            close={close}
            saved={handleSaved}
          />
        ))}
    </Page>
  );
}
