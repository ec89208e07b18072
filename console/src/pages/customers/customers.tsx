// All customers, a page at a time, with a search over identifiers and attributes.
import { go, Link, type WorkspaceRoute } from "../../routing";
import {
  AsCommand,
  buttonClass,
  Empty,
  Menu,
  Page,
  Pager,
  Panel,
  Quiet,
  SearchField,
  Shown,
  Table,
  usePager,
} from "../../components";
import { many, number, percent } from "../../format/numbers";
import { quoted } from "../../format/shell";
import { titleOf } from "../../format/states";
import { call, Customers, type CustomerSummary, useAnswer, useSettled } from "../../api";
import { useTitles } from "../../api/journeys/titles";
import { columnsOf, useChosenAttributes } from "./columns";
import style from "./customers.module.css";

const pageSize = 50;
/** The server searches for about a second per request. After this many, the user decides whether to continue. */
const requestsPerPage = 10;

const keyOf = ({ identifiers: [key] }: CustomerSummary) => `${key?.value} ${key?.name}`;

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
    customers.sort((a, b) => keyOf(a).localeCompare(keyOf(b), undefined, { numeric: true }));
  return { customers, from, search, next: pageToken, progress };
}

/** Counts for about a second. Customers are spread evenly over the range searched, so a part of it gives an estimate. */
async function readCount(workspace: string, search: string, signal: AbortSignal): Promise<string | null> {
  const { count, progress, nextPageToken } = await call(
    Customers.method.list,
    { workspace, search, countOnly: true },
    signal,
  );
  if (nextPageToken === "") return many(count, "customer");
  if (count < 1000n) return count === 0n ? null : `At least ${many(count, "customer")}`;
  return `About ${many(Number((Number(count) / progress).toPrecision(2)), "customer")}`;
}

type Place = Extract<WorkspaceRoute, { page: "customers" }>;

function CustomerList({ place }: { place: Place }) {
  const { workspace, search: typed = "" } = place;
  const search = useSettled(typed.trim(), 250);
  const pager = usePager(search);
  const from = pager.token;
  const read = useAnswer(
    ["customers", workspace, search, from],
    (signal) => readPage(workspace, search, from, signal),
    { every: false, keep: 2 },
  );
  const current = read.data?.search === search ? read.data : undefined;
  const isOnlyPage = current?.from === "" && current.next === "";
  const counted = useAnswer(["customer count", workspace, search], (signal) => readCount(workspace, search, signal), {
    every: false,
    when: current !== undefined && !isOnlyPage,
  });
  const total = isOnlyPage ? many(current.customers.length, "customer") : counted.data;
  const titles = useTitles(workspace);
  const [attributes, toggle] = useChosenAttributes(workspace);
  const seen = read.data?.customers.flatMap((customer) => Object.keys(customer.attributes)) ?? [];
  const offered = [...new Set([...attributes, ...seen])].filter((name) => name !== "name").toSorted();
  return (
    <Page
      title="Customers"
      named="Customers"
      beside={total && `${total}${search === "" ? "" : " found"}`}
      actions={
        <>
          <Link to={{ page: "enrol" }} className={buttonClass()}>
            Enrol from CSV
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
          set={(next) => go({ ...place, search: next || undefined }, true)}
        />
        <Quiet>By name, identifier or any attribute. To search one field, type city=Paris.</Quiet>
        {offered.length > 0 && (
          <Menu
            label="Columns"
            items={offered.map((name) => ({
              label: titleOf(name),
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
        <Shown read={read} lines={8}>
          {({ customers, next, progress, ...page }) => {
            const isUnfinished = next !== "" && customers.length < pageSize;
            if (page.from === "" && next === "" && customers.length === 0)
              return <NoCustomers isSearch={page.search !== ""} />;
            const columns = columnsOf({ attributes, journeyTitle: titles.journey, isSearch: page.search !== "" });
            return (
              <>
                {customers.length > 0 && <Table caption="Customers" columns={columns} rows={customers} keyOf={keyOf} />}
                <Pager
                  pager={pager}
                  next={next}
                  loading={page.from !== from || page.search !== search}
                  nextLabel={isUnfinished ? "Keep searching" : "Next"}
                >
                  {isUnfinished
                    ? `Page ${number(pager.page)} · ${percent(Math.floor(progress * 100), 100)} of customers searched so far`
                    : page.from !== "" && next === ""
                      ? `Page ${number(pager.page)} · End of the list`
                      : undefined}
                </Pager>
              </>
            );
          }}
        </Shown>
      </Panel>
      <AsCommand>{`sojourn customer list${search === "" ? "" : ` -- ${quoted(search)}`}`}</AsCommand>
    </Page>
  );
}

function NoCustomers({ isSearch }: { isSearch: boolean }) {
  if (isSearch)
    return <Empty title="No matching customers">Every word must appear in an identifier or an attribute.</Empty>;
  return (
    <Empty
      title="No customers yet"
      icon="customers"
      action={
        <Link to={{ page: "feed" }} className={buttonClass()}>
          Send a test signal
        </Link>
      }
    >
      Customers appear here when you import them, or when a signal starts a journey or sets an attribute for them.
    </Empty>
  );
}

export default function CustomersPage({ place }: { place: Place }) {
  return <CustomerList key={place.workspace} place={place} />;
}
