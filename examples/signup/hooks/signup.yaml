hook: signup
type: newsletter.requested
form:
  fields: [page]
  redirect: https://example.org/check-your-inbox
