// Asks the server how an email will look and what is wrong with it.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { call, queryClient, queryKeyOf, useApiQuery } from "../api";
import { type PreviewTemplateRequestSchema, Templates } from "../api/messaging/templates";
import type { RenderedEmail } from "../components/email/email";
import { emailWithSamples } from "../document/samples";
import { languageName, variantsOf } from "./language";
import { lacksOnlySamples, type ValueSources } from "./value-sources";

export type PreviewRequest = MessageInitShape<typeof PreviewTemplateRequestSchema>;

export interface ReviewedEmail {
  email?: RenderedEmail;
  /** Why sending would fail; empty if it would not. */
  error: string;
  warnings: string[];
  sources?: ValueSources;
}

/** Only an address, so that the review finds every other attribute that has no fallback. */
export const SAMPLE_ATTRIBUTES = JSON.stringify({ email: "sample@example.org" });

/** The warnings of a saved template's translations, of which a preview renders at most one. */
async function translationWarnings({ workspace, name, text }: PreviewRequest): Promise<string[]> {
  if (text || !name) return [];
  const { templates } = await queryClient.fetchQuery({
    queryKey: queryKeyOf(Templates.method.list, { workspace }),
    queryFn: () => call(Templates.method.list, { workspace }),
  });
  return variantsOf(name, templates).flatMap(({ language, contentWarnings, warnings }) =>
    [...contentWarnings, ...warnings].map((warning) => `in ${languageName(language)}, ${warning}`),
  );
}

/** Unless the request names a customer, samples stand in for missing values. */
export async function reviewEmail(request: PreviewRequest, signal?: AbortSignal): Promise<ReviewedEmail> {
  const isSample = !request.customer && !request.execution;
  const sent = isSample ? { ...request, attributes: request.attributes ?? SAMPLE_ATTRIBUTES } : request;
  const response = await call(Templates.method.preview, sent, signal);
  const { email, error, missing, warnings, contentWarnings, examples, exampleGap } = response;

  const needsSamples = isSample && lacksOnlySamples(response);
  const attributes = needsSamples ? missing.filter((name) => name.startsWith("customer")) : [];
  const undelivered = attributes.map(
    (name) => `customers without \`${name}\` will not get this email: give it a fallback`,
  );
  return {
    email: email && { ...(needsSamples ? emailWithSamples(email) : email), to: isSample ? "" : email.to },
    error: needsSamples ? "" : error,
    warnings: [...undelivered, ...contentWarnings, ...warnings, ...(await translationWarnings(request))],
    sources: { examples, exampleGap, invented: needsSamples ? missing : [] },
  };
}

/** With `keepsPrevious`, the last result stays in view while a changed request loads. */
export const useReviewedEmail = (request: PreviewRequest, { keepsPrevious = false } = {}) =>
  useApiQuery(
    ["reviewed email", ...queryKeyOf(Templates.method.preview, request)],
    (signal) => reviewEmail(request, signal),
    {
      every: false,
      keep: keepsPrevious ? 1 : undefined,
    },
  );
