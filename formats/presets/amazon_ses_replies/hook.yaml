verify:
  by: sns
  topic: "${topic}"
  service: "${url}"
replies: amazon_ses
