// Why the relays that are failing cannot send, beside the settings that can put it right.
import { Cluster, useRead } from "../../api";
import { relayNames, summariseRelay } from "../../api/messaging/relay";
import { Notice } from "../../components";
import { InlineCode } from "../../components/inline-code";

export function RelayFailures() {
  const cluster = useRead(Cluster.method.getStatus, {}).data;
  if (!cluster) return null;

  return relayNames(cluster).map((name) => {
    const failure = summariseRelay(cluster, name)?.failure;
    return (
      failure && (
        <Notice key={name} tone="bad">
          <b>{name === "" ? "The email provider" : `The relay “${name}”`} is failing.</b> Latest error:{" "}
          <InlineCode>{failure.error}</InlineCode>
        </Notice>
      )
    );
  });
}
