audience: regulars
description: confidential
when: customer.tier == "confidential"
