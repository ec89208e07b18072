record_everything: true
company: { name: Acme Homes, address: "1 Example Street\nBristol" }
brand: { colour: "#0f766e" }
