hook: signup
type: web.signup
form:
  fields: [page]
  redirect: https://example.org/check-your-inbox
