// The data source of Path Finder and of the paths in Records.
import { go, type PathsPlace, type WorkspaceRoute } from "../../address";
import { Journeys } from "../../api/generated/sojourn/v1/journeys_pb";
import { usePathDefinitions } from "../../api/paths";
import { useRead } from "../../api/read";
import { journeyTitle } from "../../words/states";

/** Chooses what paths are made of: all signals, those of a path definition or of a journey, or the stages of a journey. */
export function Source({ place }: { place: Extract<WorkspaceRoute, { page: "paths" | "records" }> }) {
  const { workspace, view, of = "", stages = "", model = "", version, details, since, until, during } = place;
  const definitions = usePathDefinitions(workspace).data?.definitions ?? [];
  const journeys = useRead(Journeys.method.list, { workspace }, { every: false }).data?.journeys ?? [];
  const versions = journeys.find(({ name }) => name === stages)?.versions ?? [];
  if (definitions.length === 0 && journeys.length === 0 && of + stages + model === "") return null;
  // one that was deleted is still in the address
  const known = <T extends { name: string }>(all: readonly T[], name: string) =>
    name === "" || all.some((one) => one.name === name) ? all : [{ name, title: "" }, ...all];
  // what is chosen there is of other activities
  const show = (next: Pick<PathsPlace, "of" | "stages" | "version" | "details" | "model">) =>
    go({ page: place.page, workspace, view, since, until, during, ...next });
  return (
    <>
      <select
        aria-label="Data source"
        value={stages ? `stages ${stages}` : of ? `of ${of}` : model ? `model ${model}` : ""}
        onChange={({ target: { value } }) => {
          const [key, name] = value.split(" ");
          show(key ? { [key]: name } : {});
        }}
      >
        <option value="">All signals</option>
        <optgroup label="Path definitions">
          {known(definitions, of).map((one) => (
            <option key={one.name} value={`of ${one.name}`}>
              {("title" in one && one.title) || one.name}
            </option>
          ))}
        </optgroup>
        <optgroup label="Journey signals">
          {known(journeys, model).map(({ name, title }) => (
            <option key={name} value={`model ${name}`}>
              Signals of {journeyTitle({ name, title })}
            </option>
          ))}
        </optgroup>
        <optgroup label="Journey stages">
          {known(journeys, stages).map(({ name, title }) => (
            <option key={name} value={`stages ${name}`}>
              Stages of {journeyTitle({ name, title })}
            </option>
          ))}
        </optgroup>
      </select>
      {versions.length > 1 && (
        <select
          aria-label="Journey version"
          value={version ?? ""}
          onChange={({ target: { value } }) =>
            show({ stages, details, version: value === "" ? undefined : Number(value) })
          }
        >
          <option value="">Any version</option>
          {versions
            .toSorted((a, b) => b.version - a.version)
            .map(({ version: one }) => (
              <option key={one} value={one}>
                Entered in version {one}
              </option>
            ))}
        </select>
      )}
      {stages !== "" && (
        <label title="Failed actions, manual moves, missed deadlines, goals">
          <input
            type="checkbox"
            checked={details === true}
            onChange={({ target }) => show({ stages, version, details: target.checked || undefined })}
          />{" "}
          <small>Include stage events</small>
        </label>
      )}
    </>
  );
}
