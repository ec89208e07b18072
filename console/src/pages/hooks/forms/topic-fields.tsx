// The topics that a form subscribes people to, and those that they choose themselves.
import { useTopics } from "../../../api/messaging/topics";
import { Notice } from "../../../components";
import { CheckboxGroup } from "../../../components/checkbox-group";
import { type SettingsProps } from "./settings";

export function TopicFields({ workspace, form, update }: SettingsProps & { workspace: string }) {
  const known = useTopics(workspace);
  const included = [...form.topics, ...form.optionalTopics];
  const set = (all: string[], optional: readonly string[]) =>
    update({
      topics: all.filter((topic) => !optional.includes(topic)),
      optionalTopics: all.filter((topic) => optional.includes(topic)),
    });
  return (
    <>
      <CheckboxGroup
        label="Subscribe them to"
        options={known}
        chosen={included}
        set={(chosen) => set(chosen, form.optionalTopics)}
      />
      <CheckboxGroup
        label="Let visitors choose"
        options={known
          .filter(([id]) => included.includes(id))
          .map(([id, title]) => [id, `Show a checkbox for “${title}”`])}
        chosen={form.optionalTopics}
        set={(chosen) => set(included, chosen)}
      />
      {known.length > 0 && included.length === 0 && (
        <Notice tone="warn">Unless you tick a topic, people get only the topics that everyone gets by default.</Notice>
      )}
    </>
  );
}
