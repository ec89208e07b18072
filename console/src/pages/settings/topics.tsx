// The topics of the contact policy, with their translations.
import { Button, IconButton, Panel, MutedText, SelectField, TextField, useDeveloperMode } from "../../components";
import type { Topic, TopicText } from "./policy";
import style from "./settings.module.css";

const topicIdFromTitle = (title: string) =>
  title
    .normalize("NFD")
    .replaceAll(/\p{M}/gu, "")
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, "_")
    .replaceAll(/^[^a-z]+|_$/g, "")
    .slice(0, 32);

const TopicTextFields = ({ text, edit }: { text: TopicText; edit: (part: Partial<TopicText>) => void }) => (
  <>
    <TextField label="Title" value={text.title} onChange={({ target }) => edit({ title: target.value })} />
    <div className={style.description}>
      <TextField
        label="Description"
        value={text.description}
        onChange={({ target }) => edit({ description: target.value })}
      />
    </div>
  </>
);

type Translation = Topic["translations"][number];

function TranslationFields({ all, set }: { all: Translation[]; set: (all: Translation[]) => void }) {
  return (
    <section className={style.translations}>
      {all.map((one, at) => {
        const edit = (part: Partial<Translation>) => set(all.with(at, { ...one, ...part }));
        const isRepeated = one.language !== "" && all.findIndex(({ language }) => language === one.language) < at;
        return (
          // oxlint-disable-next-line react/no-array-index-key
          <fieldset key={at} className={style.rule} aria-label={`Translation ${at + 1}`}>
            <TextField
              label="Language"
              placeholder="de"
              required
              value={one.language}
              error={isRepeated ? "Already translated above." : undefined}
              onChange={({ target }) => edit({ language: target.value.trim() })}
            />
            <TopicTextFields text={one} edit={edit} />
            <IconButton
              icon="trash"
              needs="workspace.write"
              small
              label={`Remove translation ${at + 1}`}
              onClick={() => set(all.toSpliced(at, 1))}
            />
          </fieldset>
        );
      })}
      <Button
        needs="workspace.write"
        small
        look="quiet"
        onClick={() => set([...all, { language: "", title: "", description: "" }])}
      >
        Add translation
      </Button>
    </section>
  );
}

/** `isNew` marks a topic that has not been saved. Opt-outs refer to the ID, so it cannot change afterwards. */
type EditedTopic = Topic & { isNew?: boolean };
const blankTopic: EditedTopic = { topic: "", title: "", description: "", optIn: false, translations: [], isNew: true };

export function TopicsPanel({ topics, set }: { topics: EditedTopic[]; set: (topics: EditedTopic[]) => void }) {
  const isDeveloper = useDeveloperMode();
  return (
    <Panel title="Topics">
      <div className={style.section}>
        <MutedText>
          Let readers unsubscribe from one kind of message, such as promotions, and keep the rest. Topics appear on the
          preference page. Choose the topic of a journey or message in the builder.
        </MutedText>
        {topics.map((topic, at) => {
          const edit = (part: Partial<Topic>) => set(topics.with(at, { ...topic, ...part }));
          const followsTitle = topic.isNew && topic.topic === topicIdFromTitle(topic.title);
          return (
            // A new topic's ID changes as its title is typed.
            // oxlint-disable-next-line react/no-array-index-key
            <fieldset key={at} className={style.rule} aria-label={`Topic ${at + 1}`}>
              <TopicTextFields
                text={topic}
                edit={(part) =>
                  edit(followsTitle ? { ...part, topic: topicIdFromTitle(part.title ?? topic.title) } : part)
                }
              />
              {(isDeveloper || topic.isNew) && (
                <TextField
                  label="ID"
                  required
                  readOnly={!topic.isNew}
                  value={topic.topic}
                  onChange={({ target }) => edit({ topic: target.value })}
                />
              )}
              <SelectField
                label="By default"
                value={String(topic.optIn)}
                onChange={({ target }) => edit({ optIn: target.value === "true" })}
              >
                <option value="false">Subscribed</option>
                <option value="true">Not subscribed</option>
              </SelectField>
              <IconButton
                icon="trash"
                needs="workspace.write"
                small
                label={`Remove topic ${at + 1}`}
                onClick={() => set(topics.toSpliced(at, 1))}
              />
              <TranslationFields all={topic.translations} set={(translations) => edit({ translations })} />
            </fieldset>
          );
        })}
        <Button needs="workspace.write" small onClick={() => set([...topics, blankTopic])}>
          Add topic
        </Button>
      </div>
    </Panel>
  );
}
