// The cluster's health and the history of its traffic. Brokers keep no history, so it starts when the tab opens.
import { get } from './api.js';
import { sum } from './format.js';

const SAMPLES_MAX = 300;

export async function loadStatus(previous) {
  const [cluster, { brokers: reports }] = await Promise.all([get('brokers'), get('status')]);
  const problems = mergeProblems(reports);
  const lags = reports.flatMap(report => report.lags);
  const silent = cluster.brokers.filter(({ id, alive }) => alive && !reports.some(one => one.health.brokerId === id));
  const history = previous ? [...previous.history.slice(1 - SAMPLES_MAX), sample(previous.reports, reports, lags)] : [];
  const isComplete = reports.length >= cluster.brokers.length;
  const health = problems[0]?.severity ?? (isComplete ? 'HEALTHY' : 'WARNING');
  return { ...cluster, reports, problems, lags, silent, history, health };
}

/** Combines the brokers' reports of each problem, the critical ones first. */
function mergeProblems(reports) {
  const byName = Map.groupBy(reports.flatMap(report => report.health.problems), problem => problem.problem);
  return [...byName.values()]
    .map(same => ({
      ...same[0],
      affected: [...new Map(same.flatMap(one => one.affected).map(one => [one.subject, one])).values()],
      isPartial: same.some(one => one.count > one.affected.length),
    }))
    .sort((a, b) => a.severity.localeCompare(b.severity));
}

function sample(previous, reports, lags) {
  const earlier = new Map(previous.map(report => [report.health.brokerId, report.traffic]));
  const pairs = reports
    .map(report => [earlier.get(report.health.brokerId), report.traffic])
    .filter(([before, after]) => before && after.timeMillis > before.timeMillis);
  // A counter falls when its broker restarts or a topic is deleted.
  const rate = counter => sum(pairs, ([before, after]) =>
    Math.max(0, counter(after) - counter(before)) * 1000 / (after.timeMillis - before.timeMillis));
  const requests = rate(traffic => traffic.produceRequests);
  const buckets = reports[0]?.traffic.produceLatency
    .map(({ upToMillis }, i) => ({ upToMillis, count: rate(traffic => traffic.produceLatency[i].count) }));
  return {
    seconds: Date.now() / 1000,
    produceRecords: rate(traffic => traffic.produceRecords),
    produceBytes: rate(traffic => traffic.produceBytes),
    fetchRecords: rate(traffic => traffic.fetchRecords),
    fetchBytes: rate(traffic => traffic.fetchBytes),
    median: requests ? latencyAt(0.5 * requests, buckets) : null,
    p99: requests ? latencyAt(0.99 * requests, buckets) : null,
    lag: sum(lags, lag => lag.records),
  };
}

/** Interpolates within a bucket, like Prometheus's histogram_quantile. */
function latencyAt(rank, buckets) {
  const index = buckets.findIndex(bucket => bucket.count >= rank);
  if (index < 0) return buckets.at(-1).upToMillis;
  const low = buckets[index - 1] ?? { upToMillis: 0, count: 0 }, high = buckets[index];
  return low.upToMillis + (high.upToMillis - low.upToMillis) * (rank - low.count) / (high.count - low.count);
}
