# Analytics shows the funnels and the views with `view=figures` under "Saved reports".
Buyer map: "/paths#of=home_buyers&points=9&arrows=12"
Buyer funnel: "/paths#of=home_buyers&view=funnel&step=Enquiry&step=Viewing&step=Offer&step=Bought&mode=loose"
Buyer activity: "/paths#of=home_buyers&view=figures&as=drawing&rows=activity&columns=week"
Cart conversion: "/paths#stages=abandoned_cart&view=figures&as=drawing&rows=begun_week&columns=none&figure=goal"
Sales by channel: "/paths#of=home_buyers&view=figures&rows=vars.channel&columns=none&figure=goal"
Time per loan stage: "/paths#stages=home_loan&view=figures&rows=activity&columns=none&figure=wait"
