// The orders that are credited to a broadcast.
import { lazy, Suspense } from "react";
import type { ReadState } from "../../api/core/read";
import type { GetResultsResponse } from "../../api/analytics/results";
import { broadcastTitleOf } from "../../api/audiences/broadcast-titles";
import type { Broadcast } from "../../api/audiences/audiences";
import { MutedText, Panel, ReadResult } from "../../components";
import { formatNumber } from "../../format/numbers";
import { CreditExplanation, RevenueFigures } from "../../revenue/figures";
import { ResultsStatus } from "../../revenue/status";
import { Link } from "../../routing";
import style from "./broadcasts.module.css";

const PurchaseQuestion = lazy(() => import("../../revenue/purchase-question"));

const noPurchases = (
  <Panel title="Revenue">
    <div className={style.stack}>
      <p>
        To see what this broadcast earned, connect your shop or <Link to={{ page: "catalogue" }}>say which signal</Link>{" "}
        is an order.
      </p>
    </div>
  </Panel>
);

function Revenue({ broadcast, results }: { broadcast: Broadcast; results: GetResultsResponse }) {
  const { name, counts } = broadcast;
  const { revenue, untracked = broadcast.untracked } = results.current?.broadcasts[name] ?? {};
  if (untracked) {
    return (
      <>
        <dl className={style.numbers}>
          <div>
            <dt>Revenue</dt>
            <dd className={style.untracked}>Not tracked</dd>
          </div>
        </dl>
        <MutedText>A broadcast earns an order only after a click or an open, and this one recorded neither.</MutedText>
      </>
    );
  }

  return (
    <>
      <RevenueFigures revenue={revenue} selection={{ broadcast: name }} what={`from ${broadcastTitleOf(broadcast)}`} />
      <MutedText>
        These orders came after a click or an open.
        {!!counts?.sentUntracked && ` The ${formatNumber(counts.sentUntracked)} sent without tracking earn nothing.`}
      </MutedText>
    </>
  );
}

interface RevenuePanelProps {
  workspace: string;
  broadcast: Broadcast;
  read: ReadState<GetResultsResponse>;
}

export function RevenuePanel({ workspace, broadcast, read }: RevenuePanelProps) {
  if (read.data && !read.data.progress && !read.data.countsPurchases) {
    return (
      <Suspense>
        <PurchaseQuestion workspace={workspace} otherwise={noPurchases} />
      </Suspense>
    );
  }

  return (
    <Panel title="Revenue" beside={<CreditExplanation />}>
      <div className={style.stack}>
        <ResultsStatus results={read.data} />
        <ReadResult read={read} lines={2}>
          {(results) => !results.progress && <Revenue broadcast={broadcast} results={results} />}
        </ReadResult>
      </div>
    </Panel>
  );
}
