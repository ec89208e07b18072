audience: pro
title: Pro customers
when: customer.plan == "pro" && happened(plan.chosen)
settle: 0s
