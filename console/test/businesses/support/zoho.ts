// The records and events of Zoho CRM, Books and Desk, with the fields and types of their documentation. Times are in
// milliseconds.

export interface Person {
  /** From which each application's own ID is derived. */
  number: number;
  email: string;
  firstName: string;
}

/** In the firm's own time zone, which is an hour ahead of UTC. */
const localTime = (time: number, offset: string) => new Date(time + 3_600_000).toISOString().slice(0, 19) + offset;

const crmId = ({ number }: Person) => `55402300000052${7_000 + number}`;

/** The values of a deal's merge fields. */
export const dealRecord = (contact: Person, amount: number, ownerEmail: string, time: number) => ({
  id: `55402300000112${2_000 + contact.number}`,
  Deal_Name: `Strategy review for ${contact.firstName}`,
  Amount: amount.toFixed(2),
  Currency: "EUR",
  "Owner.email": ownerEmail,
  "Contact_Name.id": crmId(contact),
  "Contact_Name.Email": contact.email,
  "Contact_Name.First_Name": contact.firstName,
  "Contact_Name.Last_Name": "Client",
  Modified_Time: localTime(time, "+01:00"),
});

/** The values of a contact's merge fields. */
export const contactRecord = (contact: Person, hasOptedOut: boolean, time: number) => ({
  id: crmId(contact),
  Email: contact.email,
  First_Name: contact.firstName,
  Last_Name: "Client",
  Email_Opt_Out: String(hasOptedOut),
  Modified_Time: localTime(time, "+01:00"),
});

export interface InvoiceDetails {
  /** Distinguishes one payer's invoices. */
  sequence?: number;
  currency?: string;
  /** A recurring invoice's schedule issued it. */
  isRenewal?: boolean;
}

export const invoicePayload = (
  payer: Person,
  status: "sent" | "paid" | "void",
  total: number,
  time: number,
  { sequence = 0, currency = "EUR", isRenewal }: InvoiceDetails = {},
) => ({
  invoice: {
    invoice_id: `98200000056${7_100 + 10 * sequence + payer.number}`,
    invoice_number: `INV-${100 + 10 * sequence + payer.number}`,
    recurring_invoice_id: isRenewal ? "982000000567900" : "",
    status,
    customer_id: `98200000056${7_000 + payer.number}`,
    customer_name: `${payer.firstName}’s company`,
    email: payer.email,
    contact_persons_details: [{ first_name: payer.firstName, email: payer.email, is_primary_contact: true }],
    currency_code: currency,
    total,
    balance: status === "paid" ? 0 : total,
    invoice_url: `https://books.zoho.eu/portal/harbour/secure?CInvoiceID=${payer.number}`,
    last_modified_time: localTime(time, "+0100"),
  },
});

/** Opening a ticket names its author's address. Closing it has only their ID. */
export function ticketEvent(author: Person, status: "Open" | "Closed", time: number) {
  const contactId = `3113800000057${3_000 + author.number}`;
  const ticket = {
    id: `3113800001196${7_000 + author.number}`,
    ticketNumber: String(100 + author.number),
    subject: "Set up the shared workspace",
    contactId,
    status: "Open",
    statusType: "Open",
  };
  const eventTime = String(time);
  if (status === "Open")
    return {
      eventType: "Ticket_Add",
      eventTime,
      payload: { ...ticket, contact: { id: contactId, email: author.email } },
    };
  return {
    eventType: "Ticket_Update",
    eventTime,
    payload: { ...ticket, status, statusType: status },
    prevState: ticket,
  };
}
