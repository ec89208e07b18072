// An email's attachments and calendar invitation.
import { type Path, isMap, itemPaths, textOf, valueAt } from "../../../document";
import { Checkbox } from "../../../components";
import { Link } from "../../../routing";
import { appendAndOpenItem, combineEdits, setOrRemove } from "../edits";
import { useForm, useValue } from "./context";
import {
  CheckboxField,
  DropdownField,
  Field,
  PersonalisedText,
  ProblemMessages,
  TextValueField,
  useProblemsAt,
} from "./fields";
import style from "./forms.module.css";
import { Select } from "./input";
import { AddButton, ListSection, SectionItem } from "./list";
import { InputField } from "./operation";
import { DurationField } from "./wait";

function OperationSource({ path, endpoint }: { path: Path; endpoint: string }) {
  const { known, act } = useForm();
  const [chosen] = useValue([...path, "operation"]);
  const operations = known.operations.filter((one) => one.endpoint === endpoint && !one.message);
  const choose = (name: string) =>
    act(combineEdits(setOrRemove([...path, "with"], undefined), setOrRemove([...path, "operation"], name)));
  return (
    <>
      <DropdownField
        path={[...path, "operation"]}
        label="Operation"
        hint="Its response is the file."
        options={operations.map(({ name }) => [name, name])}
        choose={choose}
      />
      {operations
        .find(({ name }) => name === chosen)
        ?.inputs.map((input) => (
          <InputField key={`${textOf(chosen)} ${input.name}`} path={[...path, "with", input.name]} input={input} />
        ))}
    </>
  );
}

function AttachmentFields({ path }: { path: Path }) {
  const { known } = useForm();
  const [file, setFile] = useValue(path);
  const name = textOf(valueAt(file, ["name"]));
  const endpoint = textOf(valueAt(file, ["endpoint"]));
  const endpoints = [...new Set(known.operations.filter((one) => !one.message).map((one) => one.endpoint))];
  const choose = (next: string) => setFile(next === "" ? { name, url: "" } : { name, endpoint: next });
  return (
    <>
      <PersonalisedText keep path={[...path, "name"]} label="File name" placeholder="invoice.pdf" />
      {(endpoints.length > 0 || endpoint !== "") && (
        <Field path={[...path, "endpoint"]} label="Get it from">
          {(control) => (
            <Select
              {...control}
              value={endpoint}
              options={[["", "A link"], ...endpoints.map((one) => [one, `The endpoint ${one}`] as const)]}
              choose={choose}
            />
          )}
        </Field>
      )}
      {endpoint === "" ? (
        <PersonalisedText
          keep
          unformatted
          path={[...path, "url"]}
          label="Link to the file"
          placeholder="https://"
          hint={
            <>
              It must be on one of the workspace’s{" "}
              <Link to={{ page: "settings", part: "company" }}>attachment hosts</Link>.
            </>
          }
        />
      ) : (
        <OperationSource path={path} endpoint={endpoint} />
      )}
    </>
  );
}

function Attachments({ path }: { path: Path }) {
  const { value, act } = useForm();
  const [written] = useValue(path);
  if (typeof written === "string")
    return <TextValueField code path={path} label="Attachments" hint="A list of files, each with a name and a URL." />;

  const add = <AddButton what="attachment" onClick={() => act(appendAndOpenItem(path, { name: "", url: "" }))} />;
  return (
    <ListSection path={path} title="Attachments" add={add}>
      {itemPaths(value, path).map((item) => (
        <SectionItem
          key={item.join(".")}
          path={item}
          noun="attachment"
          icon="link"
          title={textOf(valueAt(value, [...item, "name"])) || "New attachment"}
        >
          <AttachmentFields path={item} />
        </SectionItem>
      ))}
    </ListSection>
  );
}

function CalendarEntryFields({ path }: { path: Path }) {
  const { act } = useForm();
  const [ends] = useValue([...path, "ends"]);
  const hasEnd = ends !== undefined;
  const chooseEnd = (key: string) =>
    act(
      combineEdits(
        setOrRemove([...path, key], key === "ends" ? "" : "1h"),
        setOrRemove([...path, key === "ends" ? "lasts" : "ends"], undefined),
      ),
    );
  return (
    <div className={style.inset}>
      <PersonalisedText keep path={[...path, "title"]} label="Event title" spellCheck />
      <PersonalisedText
        keep
        unformatted
        path={[...path, "starts"]}
        label="Starts"
        hint="Insert a field, or enter a time such as 2027-03-01 10:00. It is in the journey’s time zone."
      />
      <Field path={path} problems={[]} label="Ends">
        {(control) => (
          <Select
            {...control}
            value={hasEnd ? "ends" : "lasts"}
            options={[
              ["lasts", "After a fixed time"],
              ["ends", "At a given time"],
            ]}
            choose={chooseEnd}
          />
        )}
      </Field>
      {hasEnd ? (
        <PersonalisedText keep unformatted path={[...path, "ends"]} label="End time" />
      ) : (
        <DurationField path={[...path, "lasts"]} label="Length" />
      )}
      <PersonalisedText path={[...path, "location"]} label="Location" />
      <PersonalisedText path={[...path, "description"]} label="Event description" spellCheck />
      <TextValueField
        path={[...path, "id"]}
        label="Event ID"
        hint="A later invitation in this journey updates the same event, unless its ID differs."
      />
      <CheckboxField path={[...path, "cancelled"]} label="Cancel the event" />
    </div>
  );
}

function Invitation({ path }: { path: Path }) {
  const [entry, setEntry] = useValue(path);
  return (
    <>
      <div className={style.flag} data-path={path.join(".")}>
        <Checkbox
          label="Include a calendar invitation"
          checked={entry !== undefined}
          onChange={({ target }) => setEntry(target.checked ? { title: "", starts: "", lasts: "1h" } : undefined)}
        />
        <ProblemMessages problems={useProblemsAt(path, false)} />
      </div>
      {isMap(entry) && <CalendarEntryFields path={path} />}
    </>
  );
}

/** `path` is that of the action's map. */
export default function EmailExtras({ path }: { path: Path }) {
  return (
    <>
      <Attachments path={[...path, "attach"]} />
      <Invitation path={[...path, "calendar"]} />
    </>
  );
}
