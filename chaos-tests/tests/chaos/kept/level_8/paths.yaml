paths: trials
goal: upgraded
stages:
  - { stage: started, on: trial.started }
  - { stage: upgraded, on: trial.upgraded }
