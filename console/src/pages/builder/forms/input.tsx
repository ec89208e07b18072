export * from "../../../components/conditions/controls";
