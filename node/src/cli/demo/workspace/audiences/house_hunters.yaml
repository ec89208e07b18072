audience: house_hunters
title: House hunters
description: Sent an enquiry in the last 30 days.
when: happened(web.enquiry.submitted, 30d)
