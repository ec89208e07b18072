// One period of an email's test: the results of its versions, and the buttons that keep one of them.
import { useState } from "react";
import { Journeys, callWrite, refreshAll, useRead } from "../../api";
import {
  type EmailTestResults,
  type EmailVersionResults,
  type ExperimentPeriod,
  Experiments,
} from "../../api/analytics/experiments";
import { useCanMigrate } from "../../api/journeys/migrations";
import { Button, type Column, ConfirmDialog, MutedText, Notice, Table, useActorFields } from "../../components";
import { fillWithSamples } from "../../document/samples";
import { formatMoney } from "../../format/money";
import { formatNumber, formatPercent, pluralise } from "../../format/numbers";
import style from "./experiments.module.css";

/** Publishing and counting the customers to migrate each wait for every shard. */
const KEEP_TIMEOUT_MS = 30_000;

const versionName = ({ group }: EmailVersionResults) => `Version ${group.toUpperCase()}`;

const rateColumn = (key: "opened" | "clicked", title: string): Column<EmailVersionResults> => ({
  key,
  title,
  number: true,
  render: (version) => (version.tracked > 0n ? formatPercent(version[key], version.tracked) : "–"),
});

const countColumns: Column<EmailVersionResults>[] = [
  {
    key: "version",
    title: "Version",
    main: true,
    render: (version) => (
      <span>
        {version.group.toUpperCase()}: {fillWithSamples(version.subject)}
      </span>
    ),
  },
  { key: "sent", title: "Sent", number: true, render: ({ sent }) => formatNumber(sent) },
  rateColumn("opened", "Opened"),
  rateColumn("clicked", "Clicked"),
];

function revenueColumns({ currency }: EmailTestResults): Column<EmailVersionResults>[] {
  const money = ({ orders }: EmailVersionResults, amount: number) =>
    orders > 0n ? formatMoney({ amount, currency }) : "–";
  return [
    { key: "orders", title: "Orders", number: true, render: ({ orders }) => formatNumber(orders) },
    { key: "revenue", title: "Revenue", number: true, render: (own) => money(own, own.revenue) },
    {
      key: "each",
      title: "Per email",
      number: true,
      render: (own) => money(own, own.revenue / Math.max(Number(own.sent), 1)),
    },
  ];
}

interface KeepDialogProps {
  workspace: string;
  journey: string;
  test: string;
  /** The journey's versions whose results are shown. */
  versions: readonly number[];
  version: EmailVersionResults;
  winner: string;
  kept: (warnings: string[]) => void;
  close: () => void;
}

function KeepDialog({ workspace, journey, test, versions, version, winner, kept, close }: KeepDialogProps) {
  const who = useActorFields({ why: false });
  // The letters must still mean the emails that are shown. After a rollback, the live version is not the last.
  const live = useRead(Journeys.method.get, { workspace, journey }, { every: false }).data?.version;
  const expectedLive = versions.find((one) => one === live) ?? versions.at(-1);
  const name = versionName(version);
  const keep = async () => {
    const request = { workspace, journey, test, group: version.group, actor: who.actor(), expectedLive };
    kept((await callWrite(Experiments.method.keepEmailVersion, request, KEEP_TIMEOUT_MS)).warnings);
    void refreshAll();
  };
  return (
    <ConfirmDialog
      title={`Keep version ${version.group.toUpperCase()}`}
      verb="End the test"
      needs={who.needs}
      close={close}
      act={keep}
      done={`${name} is now sent to everyone`}
    >
      <p>
        From now on, everyone gets “{fillWithSamples(version.subject)}”, including customers who are in the journey and
        have not reached this email. Nobody who has had another version gets this one too.
      </p>
      {winner === "" && <MutedText>No version has won yet, so any difference between them could be chance.</MutedText>}
      {winner !== "" && winner !== version.group && (
        <Notice tone="warn">Version {winner.toUpperCase()} did better.</Notice>
      )}
      {who.fields}
    </ConfirmDialog>
  );
}

interface EmailTestPeriodProps extends Pick<KeepDialogProps, "workspace" | "journey" | "test" | "kept"> {
  period: ExperimentPeriod;
  results: EmailTestResults;
}

export default function EmailTestPeriod({ period, results, ...journey }: EmailTestPeriodProps) {
  const canKeep = useCanMigrate() && period.current;
  const [keeping, setKeeping] = useState<EmailVersionResults>();
  const { versions, winner, verdict, revenueError, ordersInOtherCurrencies } = results;
  const keepColumn: Column<EmailVersionResults> = {
    key: "keep",
    title: "End the test",
    render: (version) => (
      <Button small look={version.group === winner ? "primary" : undefined} onClick={() => setKeeping(version)}>
        Keep this version
      </Button>
    ),
  };
  return (
    <div className={style.period}>
      <Table
        caption="Versions of the email"
        columns={[
          ...countColumns,
          ...(results.hasRevenue ? revenueColumns(results) : []),
          ...(canKeep ? [keepColumn] : []),
        ]}
        rows={versions}
        keyOf={({ group }) => group}
      />
      {winner === "" ? (
        <p>{period.current || revenueError !== "" ? verdict : "It ended without a winner."}</p>
      ) : (
        <Notice tone="good">{verdict}</Notice>
      )}
      {revenueError !== "" && <Notice tone="warn">Couldn’t count the revenue: {revenueError}</Notice>}
      <MutedText>
        Only the emails sent in this test count.
        {ordersInOtherCurrencies > 0n &&
          ` Revenue leaves out ${pluralise(ordersInOtherCurrencies, "order")} in other currencies.`}
      </MutedText>
      {keeping && (
        <KeepDialog
          {...journey}
          versions={period.versions}
          version={keeping}
          winner={winner}
          close={() => setKeeping(undefined)}
        />
      )}
    </div>
  );
}
