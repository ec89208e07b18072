// How much of the map is shown, and what that leaves out.
import { useId } from "react";
import { Button } from "../../components";
import { pluralise, formatNumber, formatPercent } from "../../format/numbers";
import type { MapContents, RankedLog } from "./choose";
import style from "./paths.module.css";
import type { ViewProps } from "./view";

function Slider({
  label,
  value,
  least,
  most,
  set,
}: {
  label: string;
  value: number;
  least: number;
  most: number;
  set: (value: number) => void;
}) {
  const id = useId();
  return (
    <div className={style.slider}>
      <label htmlFor={id}>{label}</label>
      <output htmlFor={id}>
        {formatNumber(value)} of {formatNumber(most)}
      </output>
      <input
        id={id}
        type="range"
        min={least}
        max={most}
        value={value}
        disabled={least >= most}
        aria-valuetext={`${value} of ${most}`}
        onChange={(event) => set(Number(event.target.value))}
      />
    </div>
  );
}

interface MapDetailSlidersProps {
  ranked: RankedLog;
  shown: MapContents;
  /** Whether `ranked` is one flow of a larger map. */
  inFlow: boolean;
  change: ViewProps["change"];
}

export function MapDetailSliders({ ranked: { activities, log }, shown, inFlow, change }: MapDetailSlidersProps) {
  const { points, least, count, most, covered } = shown;
  const all = log.summary.cases;
  const hidden = activities.length - points;
  const own = new Set(activities);
  const drawn = new Set(shown.arrows);
  const arrows = log.dfg.filter((arrow) => own.has(arrow.from) && own.has(arrow.to) && !drawn.has(arrow)).length;
  const partial = inFlow || hidden + arrows > 0;
  const listed = log.variants.top.reduce((sum, variant) => sum + variant.count, 0);
  const chosen = Math.min(most, Math.max(count, least));
  return (
    <>
      <Slider
        label="Activities"
        value={points}
        least={1}
        most={activities.length}
        set={(value) => change({ points: value, arrows: undefined })}
      />
      <Slider
        label="Arrows"
        value={chosen}
        least={Math.min(least, most)}
        most={most}
        set={(value) => change({ points, arrows: value })}
      />
      {all > 0 && (covered > 0 || !partial) && (
        <p>
          {listed < all && partial && "At least "}
          <b>{formatPercent(partial ? covered : all, all)}</b> of{" "}
          {inFlow ? "the paths that start in this flow" : "paths"} are shown in full.
        </p>
      )}
      {hidden + arrows > 0 && (
        <p>
          Not shown:{" "}
          {[hidden > 0 && pluralise(hidden, "activity", "activities"), arrows > 0 && pluralise(arrows, "arrow")]
            .filter(Boolean)
            .join(" and ")}
          .
        </p>
      )}
      {hidden + arrows > 0 && (
        <div className={style.buttons}>
          <Button small onClick={() => change({ points: activities.length, arrows: log.dfg.length })}>
            {inFlow ? "Show the whole flow" : "Show everything"}
          </Button>
        </div>
      )}
    </>
  );
}
