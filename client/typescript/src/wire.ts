// The parts of the JSON API's responses that the SDK reads.

/** Integers beyond 2^53 are strings. */
export type Int64 = number | string;

export interface Identifier {
  name: string;
  value: string;
}

export interface Receipt {
  signal_id: string;
  customer?: Identifier;
  position?: { shard: number; index: Int64 };
  at: Int64;
  occurred: Int64;
  no_match: boolean;
  duplicate: boolean;
  content_differs: boolean;
  parts: {
    execution: string;
    journey: string;
    fate?: Record<string, { to?: string; stage?: string; reason?: string }>;
  }[];
  notes: string[];
}

export interface ItemError {
  code: number;
  message: string;
  cause: string;
  retry_after_ms: Int64;
  violations: { field: string; description: string }[];
}

export interface SendBatchResponse {
  results: ({ receipt: Receipt } | { error: ItemError })[];
}

export interface ErrorResponse {
  error: string;
  code: string;
  reason: string;
  fields: { field: string; problem: string }[];
}

export interface Execution {
  id: string;
  journey: string;
  version: number;
  customer: Identifier;
  instance?: string;
  run: number;
  status: string;
  stage: string;
  outcome?: string;
  started_at: Int64;
  entered_at: Int64;
  ended_at?: Int64;
  overdue: boolean;
  stalled: boolean;
  incident?: { message: string };
  variables: Record<string, unknown>;
  facts: Record<string, { value?: unknown }>;
}

export interface WhyResponse {
  execution: Execution;
  summary: string;
  ways: { text: string }[];
  exits: { text: string }[];
  deadlines: { text: string }[];
}

export interface Call {
  id: string;
  name: string;
  data: unknown;
  key: string;
  attempt: number;
  customer: Identifier;
  journey: string;
  execution: string;
  traceparent?: string;
}

export interface SendMessageResponse {
  message_id: string;
  duplicate: boolean;
  content_differs: boolean;
}

export interface MessageRecord {
  execution: string;
  customer: Identifier;
  template: string;
  address: string;
  subject: string;
  status: string;
  reason: string;
  created_at: Int64;
  sent_at?: Int64;
}

export interface CustomerAccount {
  account_id: string;
  name: string;
  role: string;
  listing: string;
  member_count: number;
}

export interface AccountMember {
  identifiers: Identifier[];
  name: string;
  email: string;
  role: string;
}

export interface ListAccountMembersResponse {
  members: AccountMember[];
  next_page_token: string;
  unlisted: number;
}

export interface ListColumn {
  heading: string;
  role: string;
  name: string;
  format: string;
}

export interface ImportReading {
  problem: string;
  notes: string[];
  warnings: string[];
  list?: { columns: ListColumn[] };
}

export interface ImportJob {
  id: string;
  state: string;
  rows_done: number;
  rows_total?: number;
  note: string;
  has_rows: boolean;
  error?: { code: number; message: string; cause: string };
  summary?: {
    rejected: number;
    notes: string[];
    customers?: { new: number; changed: number; unchanged: number };
    enrolment?: { enrolled: number; skipped: Record<string, number> };
    suppressions?: { added: number; existing: number };
    signals?: { rows: number; files: { fates: Record<string, number> }[] };
  };
}
