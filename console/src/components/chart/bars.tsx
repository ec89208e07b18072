// Vertical bars over time. Several series stand side by side, because their values need not add up.
import { type ChartProps, seriesColourStyle, Legend, DataMark, Plot, valueScale, margins, useWidth } from "./axes";
import style from "./chart.module.css";

export function BarChart(chart: ChartProps) {
  const { places, series } = chart;
  const [frame, width] = useWidth();
  const end = width - 12;
  const scale = valueScale(series);
  const slot = (end - margins.left) / Math.max(1, places.length);
  const bar = Math.min(48, (slot * 0.8) / Math.max(1, series.length));
  const x = (at: number) => margins.left + slot * (at + 0.5);
  return (
    <div ref={frame} className={style.frame}>
      <Plot chart={chart} width={width} end={end} x={x} scale={scale}>
        {[...series.entries()].map(([index, { values }]) => (
          <g key={index} className={style.series} style={seriesColourStyle(index)}>
            {[...values.entries()].map(
              ([at, value]) =>
                value !== null && (
                  <DataMark key={at} chart={chart} of={index} at={at}>
                    <rect
                      x={x(at) + bar * (index - series.length / 2)}
                      y={scale.y(Math.max(0, value))}
                      width={Math.max(0, bar)}
                      height={Math.abs(scale.y(value) - scale.y(0))}
                    />
                  </DataMark>
                ),
            )}
          </g>
        ))}
      </Plot>
      {series.length > 1 && <Legend names={series.map(({ name }) => name)} />}
    </div>
  );
}
