auth:
  header: { name: Authorization, scheme: Bearer }
operations:
  add_note:
    inputs: { id: The deal's ID, text: The note }
    path: /deals/{{ id }}/notes
    form: { content: "{{ text }}" }
