// An email that is written in the journey itself, with samples in place of its fields.
import { type Path, textOf, valueAt } from "../../../../document";
import { fillWithSamples } from "../../../../document/samples";
import { useForm } from "../context";
import formStyle from "../forms.module.css";
import style from "./email.module.css";

export default function PlainEmailPreview({ path }: { path: Path }) {
  const { value } = useForm();
  const sampleOf = (key: string) => fillWithSamples(textOf(valueAt(value, [...path, key])));
  return (
    <div className={formStyle.field} role="group" aria-label="Preview">
      <div className={formStyle.label}>Preview</div>
      <div className={style.plainPreview}>
        <b>{sampleOf("subject")}</b>
        <p>{sampleOf("text")}</p>
      </div>
      <p className={formStyle.hint}>Any fields are filled with samples.</p>
    </div>
  );
}
