journey: cart
instance_key: signal.data.cart
variables:
  cart: { type: text, from: signal.data.cart }
entry: [{ on: cart.updated }]
stages:
  - { stage: browsing, transitions: [{ to: shopping, on: cart.filled }] }
  - stage: shopping
    transitions: [{ to: abandoned, idle: [cart.updated, cart.viewed], for: 4h }]
  - stage: abandoned
    enter: [{ email: { to: "{{ customer.email }}", subject: "Cart {{ vars.cart }}", text: Hi } }]
    end: lost
