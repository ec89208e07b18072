// Lists the conversions behind a signal goal's rate.
import { useState } from "react";
import { type Conversion, useConversions } from "../api/analytics/conversions";
import { useSavedTemplates } from "../email/thumbnail";
import { type Column, EmptyState, Pager, ReadResult, Table, Time, usePager } from "../components";
import { PeopleDialog } from "../components/people-dialog";
import { fillWithSamples } from "../document/samples";
import { formatMoney } from "../format/money";
import { Link, useRoute } from "../routing";
import type { ConversionSelection, JourneyResults } from "./results";

interface ConversionsProps {
  results: JourneyResults;
  selection: ConversionSelection;
  title: string;
  close: () => void;
}

type Row = Conversion & { key: string };

const customerColumn: Column<Row> = {
  key: "customer",
  title: "Customer",
  main: true,
  render: ({ customer, execution }) => <Link to={{ page: "execution", id: execution }}>{customer?.value}</Link>,
};
const timeColumn: Column<Row> = { key: "time", title: "Time", render: ({ time }) => <Time at={time} /> };
const amountColumn: Column<Row> = {
  key: "amount",
  title: "Amount",
  number: true,
  render: ({ amount, currency }) => (amount === undefined ? "–" : formatMoney({ amount, currency })),
};

export default function ConversionsDialog({ results, selection, title, close }: ConversionsProps) {
  const { workspace } = useRoute();
  const { journey, version } = results;
  // A period's end moves with the clock, which must not restart the list.
  const [opened] = useState(selection);
  const pager = usePager();
  const read = useConversions({ workspace, journey, version, firstOnly: true, ...opened }, pager.token);

  // An email's label is its template's name, or else its subject.
  const templates = useSavedTemplates(workspace);
  const subjectOf = (label: string) => fillWithSamples(templates?.find(({ name }) => name === label)?.subject ?? label);
  const emailColumn: Column<Row> = {
    key: "email",
    title: "Credited to",
    render: ({ email }) => (email ? subjectOf(email.label) : "–"),
  };
  const hasOrders = read.data?.items.some(({ amount }) => amount !== undefined);
  const columns = [customerColumn, timeColumn, ...(hasOrders ? [emailColumn, amountColumn] : [])];

  return (
    <PeopleDialog title={title} close={close}>
      <ReadResult read={read} lines={6}>
        {({ from, next, items }) =>
          items.length === 0 && from === "" ? (
            <EmptyState title="No conversions">Nobody counts towards this figure yet.</EmptyState>
          ) : (
            <>
              <Table
                caption="Conversions"
                columns={columns}
                rows={items.map((one, index) => Object.assign({ key: `${from} ${index}` }, one))}
                keyOf={({ key }) => key}
              />
              <Pager pager={pager} next={next} loading={from !== pager.token} />
            </>
          )
        }
      </ReadResult>
    </PeopleDialog>
  );
}
