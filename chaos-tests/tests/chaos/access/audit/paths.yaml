paths: sales
stages:
  - { stage: asked, on: s.asked }
  - { stage: paid, on: s.paid }
