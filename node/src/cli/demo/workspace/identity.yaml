names: [email, visitor]
shared: [visitor]
