import { useLayoutEffect, useRef } from '../lib/hooks.js';
import uPlot from '../lib/uplot.js';
import { get, useLoad } from '../api.js';
import { bytes, compact, count, duration, localTime, sentence, sum, time, words } from '../format.js';
import { Card, Facts, html, loaded, Page, Warnings } from '../ui.js';
import { LargestQueues } from './queues.js';

/** These have enough contrast in both themes. */
const COLORS = ['#15a0b8', '#e8850c'];
const SHADE = '#7d889640';
const POWERS_OF_TWO = Array.from({ length: 44 }, (_, i) => 2 ** i);
const AXIS = { stroke: '#7d8896', grid: { stroke: '#7d889628', width: 1 }, ticks: { show: false } };

const timeOfDay = seconds => localTime(seconds * 1000).slice(-8);

export const Overview = ({ status }) => html`
  <${Page} title="Overview">${loaded(status, ({ brokers, reports, problems, silent, health }) => {
    const statistics = reports.map(report => report.health.statistics);
    return html`
      ${health === 'HEALTHY' && !status.error && html`<p class="notice good">No broker reports a problem.</p>`}
      <${Warnings} of=${silent.map(({ id }) => `Broker ${id} did not report in time, so its figures are missing.`)} />
      ${problems.map(problem => html`<${Problem} key=${problem.name} ...${problem} />`)}
      <${Facts} of=${{
        'Brokers up': `${brokers.filter(broker => broker.alive).length} of ${brokers.length}`,
        'Partitions online': count(sum(statistics, one => one.leaders)),
        'Under-replicated': count(sum(statistics, one => one.underReplicated)),
        'Without a leader': count(Math.max(0, ...statistics.map(one => one.offlinePartitions))),
      }} />
      <${Charts} />
      <${LargestQueues} />`;
  })}<//>`;

/** Returns the points of the charts, up to now. A point without values interrupts the lines. */
async function loadHistory() {
  const { nowMillis, intervalMillis, samples } = await get('history');
  const points = samples.flatMap(({ timeMillis, rates, ...others }, i) => {
    const point = { ...rates, ...others, start: (timeMillis - intervalMillis) / 1000, seconds: timeMillis / 1000 };
    const endsLine = (samples[i + 1]?.timeMillis ?? nowMillis) - timeMillis > 1.9 * intervalMillis;
    return endsLine ? [point, { seconds: (timeMillis + intervalMillis) / 1000 }] : [point];
  });
  return { points, now: nowMillis / 1000 };
}

const Charts = () => loaded(useLoad(loadHistory, [], 5000), history => html`
  <div class="charts">
    <${Chart} title="Records per second" history=${history} format=${compact}
      series=${{ Produced: 'produceRecords', Fetched: 'fetchRecords' }} />
    <${Chart} title="Bytes per second" history=${history} format=${bytes} steps=${{ incrs: POWERS_OF_TWO }}
      series=${{ Produced: 'produceBytes', Fetched: 'fetchBytes' }} />
    <${Chart} title="Produce latency" history=${history} format=${duration}
      series=${{ Median: 'medianMillis', p99: 'p99Millis' }} />
    <${Chart} title="Consumer group lag" history=${history} format=${compact} series=${{ Records: 'lag' }} />
  </div>
  <p class="muted">
    ${history.points.length
      ? `Recorded since ${time(history.points[0].start * 1000)}. `
      : 'This broker has just started, and has no samples yet. '}
    ${history.points.some(point => point.missingBrokers)
    && 'Shaded periods lack the figures of a broker that was down, restarted or did not report.'}
  </p>`);

function shadeIncomplete(plot, points) {
  const { ctx, bbox } = plot, x = seconds => Math.max(bbox.left, plot.valToPos(seconds, 'x', true));
  const area = new Path2D();
  for (const { start, seconds } of points.filter(point => point.missingBrokers)) {
    area.rect(x(start), bbox.top, x(seconds) - x(start) + 1, bbox.height);
  }
  ctx.save();
  ctx.fillStyle = SHADE;
  ctx.fill(area);
  ctx.restore();
}

const Problem = ({ name, severity, sinceMillis, remedy, affected, isPartial }) => html`
  <div class="notice ${severity === 'CRITICAL' ? 'bad' : 'warning'}">
    <strong>${words(name)}</strong> <span class="muted">since ${time(sinceMillis)}</span>
    <p>${remedy}</p>
    <details>
      <summary>${isPartial && 'At least '}${affected.length} affected</summary>
      <ul>${affected.map(({ subject, detail }) => html`<li><b>${subject}</b> ${sentence(detail)}</li>`)}</ul>
    </details>
  </div>`;

/** A time chart. The series map labels to fields of a sample. The legend shows the latest or the hovered sample. */
function Chart({ title, history, series, format, steps }) {
  const element = useRef(), plot = useRef(), latest = useRef();
  latest.current = history;
  useLayoutEffect(() => {
    const now = () => latest.current.now;
    const size = () => ({ width: element.current.clientWidth, height: 190 });
    plot.current = new uPlot({
      ...size(),
      cursor: { y: false, drag: { x: false } },
      hooks: { drawAxes: [self => shadeIncomplete(self, latest.current.points)] },
      scales: {
        x: { range: () => [Math.min(latest.current.points[0]?.start ?? Infinity, now() - 60), now()] },
        y: { range: (_, min, max) => [0, (max || 1) * 1.15] },
      },
      axes: [
        { ...AXIS, space: 90, size: 30, values: (_, ticks) => ticks.map(timeOfDay) },
        { ...AXIS, ...steps, size: 64, values: (_, ticks) => ticks.map(format) },
      ],
      series: [{}, ...Object.keys(series).map((label, i) => ({
        label, stroke: COLORS[i], fill: `${COLORS[i]}18`, width: 2, points: { show: true, size: 3 },
        value: (self, value, index, hovered) => format(hovered == null ? self.data?.[index]?.at(-1) : value),
      }))],
    }, [], element.current);
    const resizes = new ResizeObserver(() => plot.current.setSize(size()));
    resizes.observe(element.current);
    return () => {
      resizes.disconnect();
      plot.current.destroy();
    };
  }, []);
  useLayoutEffect(() => {
    const column = field => history.points.map(point => point[field] ?? null);
    plot.current.setData(['seconds', ...Object.values(series)].map(column));
  }, [history]);
  return html`<${Card} title=${title}><div ref=${element} /><//>`;
}
