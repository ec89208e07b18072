// The licences of the console's dependencies, and where to find their source.
import { ExternalLink } from "../../routing";
import { type Column, Panel, Table } from "../../components";

type LicensedSoftware = readonly [what: string, licence: string, source: string];

const licensedSoftware: readonly LicensedSoftware[] = [
  ["Sojourn", "Apache-2.0", ""],
  ["elkjs, diagram layout", "EPL-2.0", "https://github.com/kieler/elkjs"],
  ["React", "MIT", "https://github.com/facebook/react"],
  ["React Flow", "MIT", "https://github.com/xyflow/xyflow"],
  ["Base UI", "MIT", "https://github.com/mui/base-ui"],
  ["CodeMirror", "MIT", "https://github.com/codemirror/dev"],
  ["Tiptap", "MIT", "https://github.com/ueberdosis/tiptap"],
  ["ProseMirror", "MIT", "https://github.com/ProseMirror/prosemirror"],
  ["yaml", "ISC", "https://github.com/eemeli/yaml"],
  ["TanStack Query and Virtual", "MIT", "https://github.com/TanStack"],
  ["Connect for ECMAScript", "Apache-2.0", "https://github.com/connectrpc/connect-es"],
  ["Protobuf-ES", "Apache-2.0 and BSD-3-Clause", "https://github.com/bufbuild/protobuf-es"],
  ["Inter, the typeface", "OFL-1.1", "https://github.com/rsms/inter"],
];

const columns: Column<LicensedSoftware>[] = [
  { key: "what", title: "Software", main: true, render: ([what]) => what },
  { key: "licence", title: "Licence", render: ([, licence]) => licence },
  { key: "source", title: "Source code", render: ([, , source]) => source && <ExternalLink url={source} /> },
];

export function LicencesSection() {
  return (
    <Panel title="Licences" flush>
      <Table caption="Licences" columns={columns} rows={licensedSoftware} keyOf={([what]) => what} />
    </Panel>
  );
}
