import { useLayoutEffect, useRef } from '../lib/hooks.js';
import uPlot from '../lib/uplot.js';
import { bytes, compact, count, duration, sentence, sum, time, words } from '../format.js';
import { Card, Facts, html, loaded, Page, Warnings } from '../ui.js';

/** These have enough contrast in both themes. */
const COLORS = ['#15a0b8', '#e8850c'];
const POWERS_OF_TWO = Array.from({ length: 44 }, (_, i) => 2 ** i);
const AXIS = { stroke: '#7d8896', grid: { stroke: '#7d889628', width: 1 }, ticks: { show: false } };

export const Overview = ({ status }) => html`
  <${Page} title="Overview">${loaded(status, ({ brokers, reports, problems, silent, history, health }) => {
    const statistics = reports.map(report => report.health.statistics);
    return html`
      ${health === 'HEALTHY' && !status.error && html`<p class="notice good">No broker reports a problem.</p>`}
      <${Warnings} of=${silent.map(({ id }) => `Broker ${id} did not report in time, so its figures are missing.`)} />
      ${problems.map(problem => html`<${Problem} key=${problem.problem} ...${problem} />`)}
      <${Facts} of=${{
        'Brokers up': `${brokers.filter(broker => broker.alive).length} of ${brokers.length}`,
        'Partitions online': count(sum(statistics, one => one.leaders)),
        'Under-replicated': count(sum(statistics, one => one.underReplicated)),
        'Without a leader': count(Math.max(0, ...statistics.map(one => one.offlinePartitions))),
      }} />
      <div class="charts">
        <${Chart} title="Records per second" history=${history} format=${compact}
          series=${{ Produced: 'produceRecords', Fetched: 'fetchRecords' }} />
        <${Chart} title="Bytes per second" history=${history} format=${bytes} steps=${{ incrs: POWERS_OF_TWO }}
          series=${{ Produced: 'produceBytes', Fetched: 'fetchBytes' }} />
        <${Chart} title="Produce latency" history=${history} format=${duration}
          series=${{ Median: 'median', p99: 'p99' }} />
        <${Chart} title="Consumer group lag" history=${history} format=${compact} series=${{ Records: 'lag' }} />
      </div>`;
  })}<//>`;

const Problem = ({ problem, severity, since, remedy, affected, isPartial }) => html`
  <div class="notice ${severity === 'CRITICAL' ? 'bad' : 'warning'}">
    <strong>${words(problem)}</strong> <span class="muted">since ${time(since)}</span>
    <p>${remedy}</p>
    <details>
      <summary>${isPartial && 'At least '}${affected.length} affected</summary>
      <ul>${affected.map(({ subject, detail }) => html`<li><b>${subject}</b> ${sentence(detail)}</li>`)}</ul>
    </details>
  </div>`;

/** A time chart. The series map labels to fields of a sample. The legend shows the latest or the hovered sample. */
function Chart({ title, history, series, format, steps }) {
  const element = useRef(), plot = useRef();
  useLayoutEffect(() => {
    const size = () => ({ width: element.current.clientWidth, height: 190 });
    plot.current = new uPlot({
      ...size(),
      cursor: { y: false, drag: { x: false } },
      scales: {
        x: { range: (_, min, max) => [Math.min(min ?? Infinity, (max ??= Date.now() / 1000) - 60), max] },
        y: { range: (_, min, max) => [0, (max || 1) * 1.15] },
      },
      axes: [
        { ...AXIS, space: 90, size: 30, values: (_, ticks) => ticks.map(seconds => time(seconds * 1000).slice(-8)) },
        { ...AXIS, ...steps, size: 64, values: (_, ticks) => ticks.map(format) },
      ],
      series: [{}, ...Object.keys(series).map((label, i) => ({
        label, stroke: COLORS[i], fill: `${COLORS[i]}18`, width: 2, points: { size: 3 },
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
    plot.current.setData(['seconds', ...Object.values(series)].map(field => history.map(sample => sample[field])));
  }, [history]);
  return html`<${Card} title=${title}><div ref=${element} /><//>`;
}
