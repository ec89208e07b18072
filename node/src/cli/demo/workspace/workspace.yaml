record_everything: true
company: { name: Acme Home Store, address: "14 Harbour Row\nBristol", website: "https://acme-home.test" }
brand: { colour: "#0f766e" }
