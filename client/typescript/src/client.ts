import { toAccount, toMember } from "./accounts.js";
import type { Account, Member } from "./accounts.js";
import { variable } from "./credentials.js";
import type { CredentialOptions } from "./credentials.js";
import { BatchError, RefusedError, SojournError, warn } from "./errors.js";
import { FileImport } from "./importing.js";
import type { ImportSettings } from "./importing.js";
import type { ImportOptions, ImportResult } from "./imports.js";
import { encodeMessage, toMessage, toMessageReceipt } from "./message.js";
import type { Message, MessageFields, MessageReceipt } from "./message.js";
import { toExecution, toExplanation } from "./models.js";
import type { Execution, Explanation, Receipt, Status } from "./models.js";
import { Sender } from "./sender.js";
import { encodeSignal, toIdentifiers, toJson, toText } from "./signal.js";
import type { AnySignals, Customer, Signal, SignalFields } from "./signal.js";
import { Transport } from "./transport.js";
import * as webhooks from "./webhooks.js";
import type * as wire from "./wire.js";
import { work } from "./worker.js";
import type { Handler, WorkOptions } from "./worker.js";

const DEFAULT_URL = "http://127.0.0.1:7411";
const MEMBERS_PER_PAGE = 1000;

export interface ClientOptions extends CredentialOptions {
  /** The HTTP addresses of the nodes, in order of preference. The default is `SOJOURN_URL`, or else the local server. */
  urls?: string | readonly string[] | undefined;
  /** The name of your application. A signal is identified by its source and ID. */
  source?: string | undefined;
  /** The default is `SOJOURN_WORKSPACE`, or else the token's only workspace, or else `default`. */
  workspace?: string | undefined;
  /** How long a request may take, including its retries. The default is 30 seconds. */
  timeoutMs?: number | undefined;
}

export interface RequestOptions {
  /** Aborts the request. A query rejects with the signal's reason, and a send with an error that gives its outcome. */
  signal?: AbortSignal | undefined;
}

export interface ExecutionQuery extends RequestOptions {
  customer: Customer;
  /** The instance key, if the journey has one. */
  instance?: string | number | bigint | undefined;
  /** Lets any replica that has processed this signal respond. Without it, the result reflects every acknowledged signal. */
  after?: Receipt | undefined;
}

export interface ExecutionFilter extends RequestOptions {
  journey?: string | undefined;
  stage?: string | undefined;
  status?: Status | readonly Status[] | undefined;
  customer?: Customer | undefined;
  /** An expression such as `vars.amount > 1000`. */
  where?: string | undefined;
}

export interface MemberFilter extends RequestOptions {
  /** Only the members with one of these roles. */
  roles?: string | readonly string[] | undefined;
}

/** A client for a Sojourn cluster. `Signals` maps each signal type to its data; `sojourn-types` generates it. */
export class Sojourn<Signals extends { [Type in keyof Signals]: object } = AnySignals> {
  readonly webhooks = webhooks;
  /** The workspace that this client was given, or else `default`. */
  readonly workspace: string;
  /** An empty name lets the server choose the token's workspace. */
  readonly #workspace: string;
  readonly #source: string | undefined;
  readonly #timeoutMs: number;
  readonly #transport: Transport;
  readonly #sender: Sender;

  /** Creates a client, which connects when it is first used. Its idle connections do not keep the process running. */
  constructor(options: ClientOptions = {}) {
    const { urls = variable("SOJOURN_URL") ?? DEFAULT_URL, timeoutMs = 30_000 } = options;
    if (!(timeoutMs > 0)) throw new RangeError("timeoutMs must be positive");
    this.#workspace = options.workspace || (variable("SOJOURN_WORKSPACE") ?? "");
    this.workspace = this.#workspace || "default";
    this.#source = options.source;
    this.#timeoutMs = timeoutMs;
    this.#transport = new Transport(typeof urls === "string" ? urls.split(",") : urls, options);
    this.#sender = new Sender(this.#transport, this.#workspace, timeoutMs);
  }

  /**
   * Sends a signal, and returns its receipt once it is durable. Concurrent sends for one customer take effect in the
   * order in which they started.
   *
   * @throws {RefusedError} The signal had no effect.
   * @throws {UnknownOutcomeError} The signal may have taken effect. Send it again with `id: error.signalId`.
   */
  async send<Type extends keyof Signals & string>(
    type: Type,
    fields: SignalFields<Signals[Type]>,
    { signal }: RequestOptions = {},
  ): Promise<Receipt> {
    const [result] = await this.#sender.send([encodeSignal({ ...fields, type } as Signal, this.#source)], signal);
    if (result instanceof SojournError) throw result;
    return result!;
  }

  /**
   * Sends any number of signals, keeping each customer's order, and returns their receipts.
   *
   * @throws {BatchError} Some signals have no receipt. Its `results` say which, and why.
   */
  async sendBatch(signals: Iterable<Signal<Signals>>, { signal }: RequestOptions = {}): Promise<Receipt[]> {
    const batch = [...signals] as Signal[];
    const encoded = batch.map((one) => encodeSignal(one, this.#source));
    const results = await this.#sender.send(encoded, signal);
    const errors = results.filter((result) => result instanceof SojournError);
    const first = errors.find((error) => error.reason !== "not_sent") ?? errors[0];
    if (!first) return results as Receipt[];
    const message = `${errors.length} of ${results.length} signals have no receipt; ${first.signalId}: ${first.message}`;
    const identified = batch.map((one, index) => ({ ...one, id: encoded[index]!.id }));
    throw new BatchError(message, identified, results, first);
  }

  /**
   * Has the server send one transactional email, and returns once the request is durable.
   *
   * @throws {RefusedError} Nothing is sent.
   * @throws {UnknownOutcomeError} The message may have been accepted. Send it again with `id: error.signalId`.
   */
  async sendMessage(template: string, fields: MessageFields, { signal }: RequestOptions = {}): Promise<MessageReceipt> {
    const { id, json } = encodeMessage(this.#workspace, template, fields);
    const policy = { timeoutMs: this.#timeoutMs, signal, changes: true, repeatable: true, id };
    return toMessageReceipt(await this.#transport.request("messages/send", json, policy));
  }

  /** Returns the record of a message from `sendMessage`, or null if there is none. */
  async message(messageId: string, { signal }: RequestOptions = {}): Promise<Message | null> {
    const request = { message_id: messageId };
    const found = await this.#readIfExists<{ message: wire.MessageRecord }>("messages/get", request, signal);
    return found && toMessage(found.message);
  }

  /** Returns a customer's latest execution of a journey, or null if there is none. */
  async execution(journey: string, query: ExecutionQuery): Promise<Execution | null> {
    const found = await this.#find<{ execution: wire.Execution }>("executions/get", journey, query);
    return found && toExecution(found.execution);
  }

  /** Explains what a customer's latest execution of a journey is waiting for, or returns null if there is none. */
  async why(journey: string, query: ExecutionQuery): Promise<Explanation | null> {
    const found = await this.#find<wire.WhyResponse>("executions/why", journey, query);
    return found && toExplanation(found);
  }

  /** Iterates over the matching executions, a page at a time. */
  async *executions(filter: ExecutionFilter = {}): AsyncGenerator<Execution, void> {
    const { journey, stage, status = [], customer, where, signal } = filter;
    const request = {
      workspace: this.#workspace,
      journey,
      stage,
      statuses: [status].flat().map((name) => `STATUS_${name.toUpperCase()}`),
      filter: { where },
      page_token: "",
    };
    do {
      type Page = { executions: wire.Execution[]; next_page_token: string; warnings?: string[] };
      const page = await this.#query<Page>("executions/list", customer, (who) => ({ ...request, ...who }), signal);
      page.warnings?.forEach(warn);
      yield* page.executions.map(toExecution);
      request.page_token = page.next_page_token;
    } while (request.page_token);
  }

  /** Returns the accounts that a customer belongs to, sorted by ID. `customer` has exactly one identifier. */
  async accounts(customer: Customer, { signal }: RequestOptions = {}): Promise<Account[]> {
    const [key, ...others] = toIdentifiers(customer);
    if (others.length > 0) throw new TypeError("customer must have exactly one identifier");
    type Response = { accounts: wire.CustomerAccount[] };
    const found = await this.#readIfExists<Response>("customers/list-accounts", { customer: key }, signal);
    return found?.accounts.map(toAccount) ?? [];
  }

  /** Returns an account's members. A new member appears after a moment. */
  async members(accountId: string | number | bigint, { roles = [], signal }: MemberFilter = {}): Promise<Member[]> {
    const account = { name: "account_id", value: toText(accountId, "accountId") };
    const request = { account, roles: [roles].flat(), page_size: MEMBERS_PER_PAGE, page_token: "" };
    const members: Member[] = [];
    let page: wire.ListAccountMembersResponse | null;
    do {
      page = await this.#readIfExists<wire.ListAccountMembersResponse>("customers/list-members", request, signal);
      members.push(...(page?.members.map(toMember) ?? []));
      request.page_token = page?.next_page_token ?? "";
    } while (request.page_token);

    if (page?.unlisted) warn(`account ${account.value} is full, so ${page.unlisted} more members are not listed`);
    return members;
  }

  /**
   * Uploads a file, and waits until the server has imported it. Invalid rows are rejected, and the rest are imported.
   * Importing a file again applies no row twice.
   *
   * @throws {RefusedError} Nothing was imported, for example because the file needs another option.
   * @throws {ImportStoppedError} The import failed partway, or someone cancelled it.
   * @throws {UnknownOutcomeError} The import may continue on the server.
   */
  importFile(path: string | URL, options: ImportOptions, settings: ImportSettings = {}): Promise<ImportResult> {
    const connection = { transport: this.#transport, workspace: this.#workspace, timeoutMs: this.#timeoutMs };
    return new FileImport(connection, settings).run(path, options);
  }

  /**
   * Calls any operation of the JSON API, such as `executions/timeline`. The body must name its own workspace. The
   * request is retried only while it is certain that nothing has changed.
   */
  async request<Response = unknown>(
    operation: string,
    body: object,
    { signal }: RequestOptions = {},
  ): Promise<Response> {
    if (this.workspace !== "default" && !namesWorkspace(body)) {
      throw new TypeError(
        "the body must name its workspace; for an operation on the cluster, use a client for `default`",
      );
    }
    const policy = { timeoutMs: this.#timeoutMs, signal, changes: true, repeatable: false };
    return this.#transport.request(operation, toJson(body), policy);
  }

  /**
   * Handles the `call` actions whose `to` is `name`. Resolves once `options.signal` is aborted and the running calls
   * have finished.
   *
   * @throws {RefusedError} The server rejected the worker's name or credentials.
   */
  work<Data = Record<string, unknown>>(name: string, handler: Handler<Data>, options: WorkOptions = {}): Promise<void> {
    const connection = { transport: this.#transport, workspace: this.#workspace, timeoutMs: this.#timeoutMs };
    return work(connection, name, handler, options);
  }

  #read<Response>(operation: string, body: object, signal: AbortSignal | undefined): Promise<Response> {
    const policy = { timeoutMs: this.#timeoutMs, signal, changes: false, repeatable: true };
    return this.#transport.request(operation, toJson(body), policy);
  }

  async #readIfExists<Response>(
    operation: string,
    body: object,
    signal: AbortSignal | undefined,
  ): Promise<Response | null> {
    try {
      return await this.#read<Response>(operation, { workspace: this.#workspace, ...body }, signal);
    } catch (error) {
      if (error instanceof RefusedError && error.reason === "not_found") return null;
      throw error;
    }
  }

  /** Reads from the server. `request` builds the body around the fields that select the customer. */
  async #query<Response>(
    operation: string,
    customer: Customer | undefined,
    request: (who: object) => object,
    signal: AbortSignal | undefined,
  ): Promise<Response> {
    const identifiers = customer === undefined || customer === null ? [] : toIdentifiers(customer);
    const who = identifiers.length > 1 ? { identifiers } : { customer: identifiers[0] };
    return this.#read(operation, request(who), signal);
  }

  async #find<Response>(operation: string, journey: string, query: ExecutionQuery): Promise<Response | null> {
    const { customer, instance = null, after, signal } = query;
    const key = instance === null ? null : toText(instance, "instance");
    const request = (who: object) => ({
      execution: { workspace: this.#workspace, journey, instance: key, ...who },
      options: { at_least: after?.position },
    });
    try {
      return await this.#query<Response>(operation, customer, request, signal);
    } catch (error) {
      const isMissing = error instanceof RefusedError && error.reason === "not_found";
      if (isMissing && !("execution.journey" in error.fields)) return null;
      throw error;
    }
  }
}

/** Whether a request, or the request or execution inside it, has a workspace. */
function namesWorkspace(body: unknown): boolean {
  if (typeof body !== "object" || body === null) return false;
  const { workspace, command, execution, preview } = body as Record<string, unknown>;
  return Boolean(workspace) || [command, execution, preview].some(namesWorkspace);
}
