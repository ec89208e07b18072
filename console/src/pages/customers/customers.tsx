// All customers, a page at a time, with a search over identifiers and attributes.
import { useState } from "react";
import { navigate, Link, type WorkspaceRoute } from "../../routing";
import {
  CliEquivalent,
  Button,
  buttonClass,
  EmptyState,
  Menu,
  Page,
  Pager,
  Panel,
  MutedText,
  SaveTable,
  SearchField,
  ReadResult,
  Table,
  usePager,
} from "../../components";
import { pluralise, formatNumber, formatPercent } from "../../format/numbers";
import { shellQuote } from "../../format/shell";
import { humaniseId } from "../../format/states";
import { call, Customers, type CustomerSummary, useApiQuery, useDebounced } from "../../api";
import { useTitleLookup } from "../../api/journeys/titles";
import { fetchContactList } from "../../api/customers/contact-list";
import { useCanChangeTags } from "../../api/customers/tags";
import { AddCustomerDialog } from "./add-customer";
import { customerColumns, customerKey, useChosenAttributes } from "./columns";
import style from "./customers.module.css";
import { SelectionBar, selectionColumn, useCustomerSelection } from "./selection";

const pageSize = 50;
/** The server searches for about a second per request. After this many, the user decides whether to continue. */
const requestsPerPage = 10;

async function readPage(workspace: string, search: string, from: string, signal: AbortSignal) {
  const customers: CustomerSummary[] = [];
  let [pageToken, progress] = [from, 0];
  for (let requests = 0; requests < requestsPerPage && customers.length < pageSize; requests += 1) {
    const request = { workspace, search, pageToken, attributes: true, pageSize: pageSize - customers.length };
    const page = await call(Customers.method.list, request, signal);
    customers.push(...page.customers);
    [pageToken, progress] = [page.nextPageToken, page.progress];
    if (pageToken === "") break;
  }
  // The server's order is arbitrary, so only a complete list can be sorted.
  if (from === "" && pageToken === "")
    customers.sort((a, b) => customerKey(a).localeCompare(customerKey(b), undefined, { numeric: true }));
  return { customers, from, search, next: pageToken, progress };
}

/** Counts for about a second. Customers are spread evenly over the range searched, so a part of it gives an estimate. */
async function estimateCustomerCount(workspace: string, search: string, signal: AbortSignal): Promise<string | null> {
  const { count, progress, nextPageToken } = await call(
    Customers.method.list,
    { workspace, search, countOnly: true },
    signal,
  );
  if (nextPageToken === "") return pluralise(count, "customer");
  if (count < 1000n) return count === 0n ? null : `At least ${pluralise(count, "customer")}`;
  return `About ${pluralise(Number((Number(count) / progress).toPrecision(2)), "customer")}`;
}

type CustomersRoute = Extract<WorkspaceRoute, { page: "customers" }>;

function CustomerList({ place }: { place: CustomersRoute }) {
  const { workspace, search: typed = "" } = place;
  const search = useDebounced(typed.trim(), 250);
  const pager = usePager(search);
  const from = pager.token;
  const read = useApiQuery(
    ["customers", workspace, search, from],
    (signal) => readPage(workspace, search, from, signal),
    { every: false, keep: 2 },
  );
  const current = read.data?.search === search ? read.data : undefined;
  const isOnlyPage = current?.from === "" && current.next === "";
  const counted = useApiQuery(
    ["customer count", workspace, search],
    (signal) => estimateCustomerCount(workspace, search, signal),
    {
      every: false,
      when: current !== undefined && !isOnlyPage,
    },
  );
  const total = isOnlyPage ? pluralise(current.customers.length, "customer") : counted.data;
  const titles = useTitleLookup(workspace);
  const [attributes, toggle] = useChosenAttributes(workspace);
  const seen = read.data?.customers.flatMap((customer) => Object.keys(customer.attributes)) ?? [];
  const offered = [...new Set([...attributes, ...seen])]
    .filter((name) => name !== "name" && name !== "tags")
    .toSorted();

  const mayChange = useCanChangeTags();
  const selection = useCustomerSelection();
  // The export has all customers, so it is not offered beside a search or a selection.
  const isUnfiltered = typed === "" && selection.customers.length === 0;
  const [isAdding, setAdding] = useState(false);
  return (
    <Page
      title="Customers"
      named="Customers"
      beside={total && `${total}${search === "" ? "" : " found"}`}
      actions={
        <>
          {mayChange && <Button onClick={() => setAdding(true)}>Add customer…</Button>}
          <Link to={{ page: "enrol" }} className={buttonClass()}>
            Enrol from CSV
          </Link>
          <Link to={{ page: "order-import" }} className={buttonClass()}>
            Import orders
          </Link>
          <Link to={{ page: "customer-import" }} className={buttonClass({ look: "primary" })}>
            Import customers
          </Link>
        </>
      }
    >
      <div className={style.search}>
        <SearchField
          label="Search customers"
          value={typed}
          set={(next) => navigate({ ...place, search: next || undefined }, true)}
        />
        <MutedText>By name, identifier or any attribute. To search one field, type city=Paris.</MutedText>
        {isUnfiltered && !!current?.customers.length && (
          <SaveTable importable file="customers" cells={() => fetchContactList(workspace)} />
        )}
        {offered.length > 0 && (
          <Menu
            label="Columns"
            items={offered.map((name) => ({
              label: humaniseId(name),
              group: "Attributes",
              checked: attributes.includes(name),
              run: () => toggle(name),
            }))}
          >
            Columns
          </Menu>
        )}
      </div>
      <Panel flush>
        <ReadResult read={read} lines={8}>
          {({ customers, next, progress, ...page }) => {
            const isUnfinished = next !== "" && customers.length < pageSize;
            if (page.from === "" && next === "" && customers.length === 0)
              return <NoCustomers isSearch={page.search !== ""} />;
            const columns = customerColumns({
              attributes,
              journeyTitle: titles.journey,
              isSearch: page.search !== "",
              hasTags: customers.some(({ tags }) => tags.length > 0),
            });
            return (
              <>
                {mayChange && <SelectionBar workspace={workspace} selection={selection} shown={customers} />}
                {customers.length > 0 && (
                  <Table
                    caption="Customers"
                    columns={mayChange ? [selectionColumn(selection), ...columns] : columns}
                    rows={customers}
                    keyOf={customerKey}
                    chosen={selection.has}
                  />
                )}
                <Pager
                  pager={pager}
                  next={next}
                  loading={page.from !== from || page.search !== search}
                  nextLabel={isUnfinished ? "Keep searching" : "Next"}
                >
                  {isUnfinished
                    ? `Page ${formatNumber(pager.page)} · ${formatPercent(Math.floor(progress * 100), 100)} of customers searched so far`
                    : page.from !== "" && next === ""
                      ? `Page ${formatNumber(pager.page)} · End of the list`
                      : undefined}
                </Pager>
              </>
            );
          }}
        </ReadResult>
      </Panel>
      <CliEquivalent>{`sojourn customer list${search === "" ? "" : ` -- ${shellQuote(search)}`}`}</CliEquivalent>
      {isAdding && <AddCustomerDialog workspace={workspace} close={() => setAdding(false)} />}
    </Page>
  );
}

function NoCustomers({ isSearch }: { isSearch: boolean }) {
  if (isSearch)
    return (
      <EmptyState title="No matching customers">Every word must appear in an identifier or an attribute.</EmptyState>
    );
  return (
    <EmptyState
      title="No customers yet"
      icon="customers"
      action={
        <Link to={{ page: "feed" }} className={buttonClass()}>
          Send a test signal
        </Link>
      }
    >
      Customers appear here when you import them, or when a signal starts a journey or sets an attribute for them.
    </EmptyState>
  );
}

export default function CustomersPage({ place }: { place: CustomersRoute }) {
  return <CustomerList key={place.workspace} place={place} />;
}
