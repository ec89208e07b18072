// The statuses of a journey, and the tag that shows one.
import { type IconName, Tag, type Tone } from "../../components";
import { JourneyState } from "../../api";
import { humaniseId } from "../../format/states";

interface StateStyle {
  state: JourneyState;
  word: string;
  tone: Tone;
  icon: IconName;
}

export const stateStyles: StateStyle[] = [
  {
    state: JourneyState.ACTIVE,
    word: "live",
    tone: "good",
    icon: "play",
  },
  {
    state: JourneyState.HELD,
    word: "paused",
    tone: "held",
    icon: "pause",
  },
  {
    state: JourneyState.DRAINING,
    word: "draining",
    tone: "warn",
    icon: "action",
  },
  {
    state: JourneyState.DROPPED,
    word: "deactivated",
    tone: "bad",
    icon: "stop",
  },
];

export const stateStyleOf = (state: JourneyState) => stateStyles.find((look) => look.state === state) ?? stateStyles[0];

export function StateTag({ state }: { state: JourneyState }) {
  const look = stateStyleOf(state);
  return look ? (
    <Tag tone={look.tone} icon={look.icon}>
      {humaniseId(look.word)}
    </Tag>
  ) : null;
}
