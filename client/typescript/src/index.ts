export type { Account, Member } from "./accounts.js";
export { Sojourn } from "./client.js";
export type { ClientOptions, ExecutionFilter, ExecutionQuery, MemberFilter, RequestOptions } from "./client.js";
export {
  BatchError,
  ImportStoppedError,
  PermanentError,
  RefusedError,
  SojournError,
  UnavailableError,
  UnknownOutcomeError,
  WebhookError,
} from "./errors.js";
export type { ImportSettings } from "./importing.js";
export type {
  Column,
  CustomerImport,
  EnrolmentImport,
  ImportOptions,
  ImportResult,
  OrderImport,
  RejectedRow,
  SignalImport,
  SuppressionImport,
} from "./imports.js";
export type { Message, MessageFields, MessageReceipt, MessageStatus } from "./message.js";
export { parseTime } from "./models.js";
export type { Call, Execution, Explanation, Fate, Position, Receipt, ReceiptPart, Status } from "./models.js";
export type { AnySignals, Customer, MemberOf, Signal, SignalFields } from "./signal.js";
export * as webhooks from "./webhooks.js";
export type { Webhook } from "./webhooks.js";
export type { Handler, WorkOptions } from "./worker.js";
