// The import that a page shows: uploading its file, and asking the server to review and start it.
import { useEffect, useRef, useState } from "react";
import { navigate, type WorkspaceRoute } from "../../routing";
import { useActorFields, useWrite } from "../../components";
import { type ApiError, OperationError } from "../../format/api-error";
import { callWrite } from "../../api";
import {
  cancelImport,
  changeImport,
  type ImportJob,
  ImportJobState,
  ImportKind,
  type ImportOptionsInit,
  Imports,
  isDraft,
  showJob,
  uploadFile,
  useImportJob,
} from "../../api/customers/imports";

export type ImportRoute = Extract<
  WorkspaceRoute,
  { page: "customer-import" | "enrol" | "log-import" | "order-import" | "suppression-import" }
>;

const MAX_ENROLMENT_REVIEW_AGE_MS = 10 * 60_000;

interface Upload {
  file: File;
  /** The import, once it has been created. */
  id?: string;
  isActive: boolean;
  error?: ApiError;
}

/** Uploads one file at a time into a new import, and puts that import in the page's address. */
function useUpload(place: ImportRoute, actor: () => string) {
  const [upload, setUpload] = useState<Upload>();
  const running = useRef<AbortController>(undefined);
  useEffect(() => () => running.current?.abort(), []);

  const begin = async (file: File, options: ImportOptionsInit, replaced: ImportJob | undefined) => {
    running.current?.abort();
    running.current = new AbortController();
    const { signal } = running.current;
    const update = (changed: Partial<Upload>) => signal.aborted || setUpload((old) => old && { ...old, ...changed });
    setUpload({ file, isActive: true });

    // A draft that cannot be cancelled now stays in the list of imports until it expires.
    const discard = (draft: ImportJob) => cancelImport(draft, actor()).catch(() => undefined);
    let job: ImportJob | undefined;
    try {
      if (replaced?.isOwn && isDraft(replaced)) await discard(replaced);
      job = await callWrite(Imports.method.create, { workspace: place.workspace, options, actor: actor() });
      signal.throwIfAborted();
      await showJob(job);
      update({ id: job.id });
      navigate({ ...place, import: job.id }, true);
      await uploadFile(job, file, signal);
    } catch (thrown) {
      if (job) void discard(job);
      if (signal.aborted) return;
      if (!(thrown instanceof OperationError)) throw thrown;
      update({ error: thrown.apiError });
      navigate({ ...place, import: undefined }, true);
    } finally {
      update({ isActive: false });
    }
  };
  return { upload, begin };
}

/** Saved options name columns by their positions, so they suit no other file. */
const hasOnlyFile = ({ files: [first, ...others] }: ImportJob, { name, size }: File) =>
  others.length === 0 && first?.name === name && first.size === BigInt(size);

/** A run decides again whom to contact, so an enrolment can only be started from a recent review in this tab. */
function useReviewAge(job: ImportJob | undefined) {
  const [recent, setRecent] = useState<string>();
  const isReviewed = job?.state === ImportJobState.REVIEWED;
  useEffect(() => {
    if (!isReviewed || recent === undefined) return undefined;
    const timer = setTimeout(() => setRecent(undefined), MAX_ENROLMENT_REVIEW_AGE_MS);
    return () => clearTimeout(timer);
  }, [isReviewed, recent]);
  return { isOutdated: job?.kind === ImportKind.ENROLMENT && recent !== job.id, markReviewed: setRecent };
}

export function useImport(place: ImportRoute) {
  const { workspace, import: id = "" } = place;
  const { actor } = useActorFields({ why: false });
  const read = useImportJob(workspace, id);
  const { upload, begin } = useUpload(place, actor);
  const job = read.data;

  // The import whose review the user has left to change its options.
  const [reopened, setReopened] = useState<string>();
  const isUnstarted = job !== undefined && (isDraft(job) || job.state === ImportJobState.REVIEWING);
  const isEditing = isUnstarted && (job.state === ImportJobState.WAITING || reopened === job.id);

  const step = useWrite(async (send: () => Promise<void>) => {
    await send();
    setReopened(undefined);
  });
  const { isOutdated, markReviewed } = useReviewAge(job);
  const review = (options?: ImportOptionsInit) =>
    step.run(() => changeImport(Imports.method.review, { workspace, id, options }).then(() => markReviewed(id)));
  const start = (request: { options: ImportOptionsInit } | { revision: bigint }) =>
    step.run(() => changeImport(Imports.method.start, { workspace, id, actor: actor(), ...request }));

  // Options for the next upload of this import's file, instead of those that it has saved.
  const [amended, setAmended] = useState<{ id: string; options: ImportOptionsInit }>();
  const isAmended = amended?.id === id;

  /** A file that is uploaded again because its import did not get through keeps that import's options. */
  const choose = (file: File, defaults: ImportOptionsInit) => {
    const isContinued = job !== undefined && hasOnlyFile(job, file) && (!isDraft(job) || read.error !== undefined);
    const saved = isAmended ? amended.options : job?.options;
    step.reset();
    void begin(file, (isContinued && saved) || defaults, job);
  };

  /** Imports the same file with other options. The user is asked for it unless this tab still has it. */
  const repeat = (options: ImportOptionsInit) => {
    if (upload?.id === id) void begin(upload.file, options, job);
    else setAmended({ id, options });
  };

  const back = () => {
    step.reset();
    setReopened(id);
  };
  return { place, read, job, upload, step, isEditing, isAmended, isOutdated, choose, repeat, review, start, back };
}

export type ImportState = ReturnType<typeof useImport>;
