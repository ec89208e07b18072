// Uploaded pictures for emails.
export { Pictures } from "../generated/sojourn/v1/pictures_pb";
