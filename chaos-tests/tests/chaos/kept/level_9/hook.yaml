type: '"shop." + body.type'
id: body.id
customer: { email: body.email }
link: [{ record: order, id: body.order }]
about: [{ record: order, id: body.of_order }]
suppress: [{ channel: email, reason: body.opt_out }]
