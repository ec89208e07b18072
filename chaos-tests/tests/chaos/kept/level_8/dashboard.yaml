dashboard: sales
title: Sales
period: all
cards:
  - { title: Trials, type: funnel, paths: trials, steps: [started, upgraded] }
