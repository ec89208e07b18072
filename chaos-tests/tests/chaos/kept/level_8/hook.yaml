each: body.events
type: '"shop." + item.type'
id: item.id
customer:
  email: item.email
