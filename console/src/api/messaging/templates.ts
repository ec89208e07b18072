// Email templates, the inbox and the contact policy.
export {
  type ContactPolicy,
  type InboxMessage,
  type PreviewExample,
  type PreviewTemplateRequestSchema,
  type PreviewTemplateResponse,
  PreviewTemplateResponse_ExampleGap,
  type SendTestEmailResponse,
  type Template,
  TemplateError_Part as Part,
  Templates,
} from "../generated/sojourn/v1/templates_pb";
