// Integrations: applications that are connected from presets.
export {
  type Checklist,
  type ChecklistArrival,
  type ChecklistEvent,
  type ChecklistSecret,
  type IdentityProposal,
  type Integration,
  IntegrationParts,
  Integrations,
  type Preset,
  type PresetSignal,
} from "../generated/sojourn/v1/integrations_pb";
