journey: course
variables:
  starts: { type: time, from: signal.data.starts }
entry:
  - { on: course.joined, stage: lessons }
  - { on: cart.left, stage: nudging }
  - { on: digest.joined, stage: digest }
  - { on: exam.booked, stage: booked }
stages:
  - stage: lessons
    transitions:
      - { after: 1h, do: [{ email: { to: "{{ customer.email }}", subject: One, text: Hi } }] }
      - { after: 2h, do: [{ email: { to: "{{ customer.email }}", subject: Two, text: Hi } }] }
      - { after: 3h, do: [{ email: { to: "{{ customer.email }}", subject: Three, text: Hi } }] }
      - { on: fee.paid, do: [{ email: { to: "{{ customer.email }}", subject: Receipt, text: Hi, required: true } }] }
      - { to: done, on: course.left }
  - stage: nudging
    repeat: [{ every: 2h, at_most: 3, do: [{ email: { to: "{{ customer.email }}", subject: "Nudge {{ round }}", text: Hi } }] }]
    transitions: [{ to: done, on: course.left }]
  - stage: digest
    repeat:
      - every: 2h
        at_most: 3
        do: [{ email: { to: "{{ customer.email }}", subject: "Part {{ round }}", text: Hi, only_in_stage: false } }]
    transitions: [{ to: done, on: course.left }]
  - stage: booked
    remind: [{ before: vars.starts, by: [12h, 6h], do: [{ email: { to: "{{ customer.email }}", subject: "Exam {{ round }}", text: Hi } }] }]
    transitions: [{ to: done, on: course.left }]
  - { stage: done, end: done }
