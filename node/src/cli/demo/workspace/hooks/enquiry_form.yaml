hook: enquiry_form
type: web.enquiry.submitted
customer: { email: /email }
time_at: /submitted_at
attributes: { name: /name }
