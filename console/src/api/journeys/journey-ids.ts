// Finding an ID for a new journey that no other journey or draft uses.
import { firstUnusedId } from "../../document/ids";
import { call } from "../core/client";
import { toApiError } from "../core/errors";
import { Journeys } from "../generated/sojourn/v1/journeys_pb";

/** The IDs of all listed journeys and drafts. */
export async function fetchJourneyIds(workspace: string): Promise<string[]> {
  const [{ journeys }, { drafts }] = await Promise.all([
    call(Journeys.method.list, { workspace }),
    call(Journeys.method.listDrafts, { workspace }),
  ]);
  return [...journeys.map(({ name }) => name), ...drafts.map(({ journey }) => journey)];
}

/** Also true for a deleted journey, which is in no list but keeps its versions. */
export async function wasPublished(workspace: string, journey: string): Promise<boolean> {
  try {
    await call(Journeys.method.get, { workspace, journey });
    return true;
  } catch (error) {
    if (toApiError(error).missing) return false;
    throw error;
  }
}

/** Calls `create` with `wanted`, `wanted_2`, … until it finds a free ID. `create` returns undefined if a draft has the ID. */
export async function createUnderFreeId<T>(
  workspace: string,
  wanted: string,
  create: (id: string) => Promise<T | undefined>,
  tried: readonly string[] = [],
): Promise<T> {
  const id = firstUnusedId(wanted, tried);
  const created = (await wasPublished(workspace, id)) ? undefined : await create(id);
  return created ?? createUnderFreeId(workspace, wanted, create, [...tried, id]);
}
