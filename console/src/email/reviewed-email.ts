// Asks the server how an email will look and what is wrong with it.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { call, queryKeyOf, useApiQuery } from "../api";
import { type PreviewTemplateRequestSchema, Templates } from "../api/messaging/templates";
import type { RenderedEmail } from "../components/email/email";
import { emailWithSamples } from "../document/samples";

export type PreviewRequest = MessageInitShape<typeof PreviewTemplateRequestSchema>;

export interface ReviewedEmail {
  email?: RenderedEmail;
  /** Why sending would fail; empty if it would not. */
  error: string;
  warnings: string[];
}

const SAMPLE_ATTRIBUTES = JSON.stringify({ name: "Alex", first_name: "Alex" });

/** Unless the request names a customer, samples stand in for missing values. */
export async function reviewEmail(request: PreviewRequest, signal?: AbortSignal): Promise<ReviewedEmail> {
  const isSample = !request.customer && !request.execution;
  const sent = isSample ? { ...request, attributes: request.attributes ?? SAMPLE_ATTRIBUTES } : request;
  const { email, error, missing, warnings, contentWarnings } = await call(Templates.method.preview, sent, signal);

  const needsSamples = isSample && missing.length > 0 && missing.every((name) => /^(?:vars|customer)\b/.test(name));
  return {
    email: email && needsSamples ? emailWithSamples(email) : email,
    error: needsSamples ? "" : error,
    warnings: [...contentWarnings, ...warnings],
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
