hook: enquiry_form
type: web.enquiry.submitted
customer: { email: /email }
attributes: { name: /name }
