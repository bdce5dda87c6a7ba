// The consumer groups and queues of a topic. The API has no index by topic, so this page describes every group.
import { get, useLoad } from '../api.js';
import { count, plural, sum } from '../format.js';
import { withTotals } from '../measure.js';
import { Card, html, link, loaded, Table } from '../ui.js';

export const Consumers = ({ topic }) => html`
  <${GroupsOfTopic} topic=${topic} title="Consumer groups" resource="groups" section="groups" column="Lag" field="lag"
    empty="No consumer group that you can see reads this topic." />
  <${GroupsOfTopic} topic=${topic} title="Queues" resource="share-groups" section="queues" column="Backlog"
    field="backlog" empty="No share group that you can see reads this topic." />`;

/** Lists the groups of an API resource that read the topic, each with the sum of a field of the topic's partitions. */
function GroupsOfTopic({ topic, title, resource, section, column, field, empty }) {
  const isShown = one => one.totals?.readsTopic;
  async function totalsOf({ group }) {
    const partitions = (await get(resource, group)).partitions.filter(one => one.topic === topic);
    const isKnown = partitions.some(one => one[field] != null);
    return { readsTopic: partitions.length > 0, records: isKnown ? sum(partitions, one => one[field]) : null };
  }
  async function load(previous) {
    return withTotals((await get(resource)).groups, { previous, id: one => one.group, isShown, totalsOf });
  }
  const list = useLoad(load, [topic]);
  return html`
    <${Card} title=${title}>${loaded(list, groups => {
      const unchecked = groups.filter(one => !one.totals).length;
      return html`
        ${unchecked > 0 && html`<p class="muted">Still checking ${plural(unchecked, 'group')}…</p>`}
        <${Table} rows=${groups.filter(isShown)} empty=${unchecked ? 'None found so far.' : empty} columns=${[
          ['Group', one => one.group, name => link(section, name)],
          ['Members', one => one.members],
          [column, one => one.totals.records, count],
        ]} />`;
    })}<//>`;
}
