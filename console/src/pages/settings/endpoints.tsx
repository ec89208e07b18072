import { lazy, Suspense, useState } from "react";
import { navigate, ExternalLink, type WorkspaceRoute } from "../../routing";
import {
  CliEquivalent,
  Button,
  type Column,
  EmptyState,
  Notice,
  Panel,
  MutedText,
  ReadResult,
  Table,
  Tag,
} from "../../components";
import { formatNumber } from "../../format/numbers";
import { formatTimePhrase } from "../../format/times";
import { Breaker, type Endpoint, type EndpointState, Journeys, useRead } from "../../api";
import { DeleteEndpointDialog, PutEndpointDialog } from "./endpoint";
import { FailedActions } from "./failed";
import style from "./settings.module.css";

const TryEndpointDialog = lazy(() => import("./endpoint-trial"));

const formatTime = (time: bigint) => formatTimePhrase(time).replace(/^on /, "");
const isBreakerTripped = (state: EndpointState | undefined) => state !== undefined && state.breaker !== Breaker.CLOSED;

export function StateTag({ state }: { state: EndpointState | undefined }) {
  if (!state || (state.breaker === Breaker.CLOSED && state.failures === 0)) {
    const used = state !== undefined && state.done > 0n;
    return (
      <Tag tone={used ? "good" : "quiet"} icon={used ? "check" : "dot"}>
        {used ? "healthy" : "not used yet"}
      </Tag>
    );
  }
  const closed = state.breaker === Breaker.CLOSED;
  const details = [
    ...(state.failingSince === undefined ? [] : [`since ${formatTime(state.failingSince)}`]),
    // After a restore, saving could send data to a receiver that was removed on purpose.
    ...(state.disabled && !state.disabledByRestore ? ["save it again to resume deliveries"] : []),
    ...(state.openUntil === undefined ? [] : [`next attempt ${formatTime(state.openUntil)}`]),
  ];
  return (
    <span>
      <Tag tone={closed ? "warn" : "bad"} icon="warning">
        {state.disabled ? "disabled" : closed ? "intermittent failures" : "not responding"}
      </Tag>{" "}
      <MutedText>{[state.error, ...details].filter((part) => part !== "").join(" · ")}</MutedText>
    </span>
  );
}

export function EndpointsSection({ place }: { place: Extract<WorkspaceRoute, { page: "settings" }> }) {
  const { workspace, at } = place;
  const read = useRead(Journeys.method.listEndpoints, { workspace });
  const [form, setForm] = useState<{ endpoint?: Endpoint }>();
  const [deleting, setDeleting] = useState<string>();
  const [trying, setTrying] = useState<string>();
  const [warnings, setWarnings] = useState<string[]>([]);
  const stateOf = (name: string) => read.data?.states.find((state) => state.name === name);
  const columns: Column<Endpoint>[] = [
    { key: "name", title: "Name", main: true, render: ({ name }) => name },
    { key: "url", title: "URL", render: ({ url }) => <ExternalLink url={url} /> },
    { key: "state", title: "Status", render: ({ name }) => <StateTag state={stateOf(name)} /> },
    {
      key: "waiting",
      title: "Waiting",
      number: true,
      render: ({ name }) => formatNumber(stateOf(name)?.waiting ?? 0n),
    },
    {
      key: "deeds",
      title: "Actions",
      silent: true,
      render: (endpoint) => (
        <span className={style.buttons}>
          <Button
            small
            aria-pressed={at === endpoint.name}
            onClick={() => navigate({ ...place, at: at === endpoint.name ? undefined : endpoint.name })}
          >
            Failed actions
          </Button>
          <Button small onClick={() => setTrying(endpoint.name)}>
            Try…
          </Button>
          <Button small needs="endpoints.write" onClick={() => setForm({ endpoint })}>
            Edit…
          </Button>
          <Button small needs="endpoints.write" onClick={() => setDeleting(endpoint.name)}>
            Delete…
          </Button>
        </span>
      ),
    },
  ];
  return (
    <>
      {warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          Saved, but {warning}.
        </Notice>
      ))}
      <Panel
        title="Endpoints"
        flush
        beside={
          <Button small needs="endpoints.write" onClick={() => setForm({})}>
            New endpoint…
          </Button>
        }
      >
        <ReadResult read={read}>
          {({ endpoints }) =>
            endpoints.length === 0 ? (
              <EmptyState title="No endpoints yet">
                An endpoint is a named URL that journeys send webhooks to.
              </EmptyState>
            ) : (
              <Table
                caption="Endpoints"
                columns={columns}
                rows={endpoints}
                keyOf={({ name }) => name}
                chosen={({ name }) => name === at}
              />
            )
          }
        </ReadResult>
      </Panel>
      {at !== undefined && <FailedActions workspace={workspace} endpoint={at} />}
      <CliEquivalent>sojourn endpoint list</CliEquivalent>
      {form && read.data && (
        <PutEndpointDialog
          {...form}
          taken={read.data.endpoints.map(({ name }) => name)}
          rests={isBreakerTripped(stateOf(form.endpoint?.name ?? ""))}
          workspace={workspace}
          close={() => setForm(undefined)}
          warn={setWarnings}
        />
      )}
      {trying !== undefined && (
        <Suspense>
          <TryEndpointDialog
            workspace={workspace}
            endpoint={trying}
            operations={read.data?.operations.filter(({ endpoint }) => endpoint === trying) ?? []}
            close={() => setTrying(undefined)}
          />
        </Suspense>
      )}
      {deleting !== undefined && (
        <DeleteEndpointDialog workspace={workspace} name={deleting} close={() => setDeleting(undefined)} />
      )}
    </>
  );
}
