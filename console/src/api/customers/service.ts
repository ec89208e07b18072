// The Customers service, for code that every page has and that loads it on demand.
export { Customers } from "../generated/sojourn/v1/customers_pb";
