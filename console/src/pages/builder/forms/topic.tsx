// The topic of a journey, or of one of its messages.
import { Link } from "../../../routing";
import { type Path, textOf } from "../../../document";
import { useForm, useValue } from "./context";
import { DropdownField } from "./fields";

/** `path` is that of a message, or empty for the journey. */
export function TopicField({ path }: { path: Path }) {
  const { topics = [] } = useForm().known;
  const [inherited] = useValue(["topic"]);
  const [own] = useValue([...path, "topic"]);
  const [required] = useValue([...path, "required"]);
  const [internal] = useValue([...path, "internal"]);
  const isMessage = path.length > 0;
  if (isMessage && own === undefined && (required === true || internal === true || topics.length === 0)) return null;
  const name = isMessage ? textOf(inherited) : "";
  const unset = name ? `Same as the journey (${topics.find(([id]) => id === name)?.[1] ?? name})` : "None";
  return (
    <DropdownField
      path={[...path, "topic"]}
      label="Topic"
      options={[["", unset], ...topics]}
      hint={
        <>
          Readers can unsubscribe from one topic and keep the others.{" "}
          <Link to={{ page: "settings", part: "messaging" }}>Manage topics</Link>
        </>
      }
    />
  );
}
