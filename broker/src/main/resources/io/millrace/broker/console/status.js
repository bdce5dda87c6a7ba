// The cluster's health and consumer lag.
import { get } from './api.js';

export async function loadStatus() {
  const [cluster, { brokers: reports }, { role }] = await Promise.all([loadBrokers(), get('status'), get('standby')]);
  const problems = mergeProblems(reports);
  const lags = reports.flatMap(report => report.lags);
  const silent = cluster.brokers.filter(({ id, alive }) => alive && !reports.some(one => one.health.brokerId === id));
  const isComplete = reports.length >= cluster.brokers.length;
  const health = problems[0]?.severity ?? (isComplete ? 'HEALTHY' : 'WARNING');
  return { ...cluster, reports, problems, lags, silent, health, role };
}

const address = (host, port) => host.includes(':') && host[0] !== '[' ? `[${host}]:${port}` : `${host}:${port}`;

/** Returns the cluster, with each broker in the flat form that the pages show. */
async function loadBrokers() {
  const { brokers, ...cluster } = await get('brokers');
  const flatten = ({ broker: { id, alive, rack, host, port, httpHost, httpPort }, draining, replicas }) => ({
    id, alive, replicas, rack: rack || null, state: draining ? 'DRAINING' : 'ACTIVE',
    client: address(host, port), http: address(httpHost, httpPort),
  });
  return { ...cluster, brokers: brokers.map(flatten) };
}

/** Combines the brokers' reports of each problem, the critical ones first. */
function mergeProblems(reports) {
  const byName = Map.groupBy(reports.flatMap(report => report.health.problems), problem => problem.name);
  return [...byName.values()]
    .map(same => ({
      ...same[0],
      affected: [...new Map(same.flatMap(one => one.affected).map(one => [one.subject, one])).values()],
      isPartial: same.some(one => one.count > one.affected.length),
    }))
    .sort((a, b) => a.severity.localeCompare(b.severity));
}
