export * from "./access";
export * from "./conditions";
export * from "./filter";
export * from "./records";
export * from "./route";
export * from "./router";
