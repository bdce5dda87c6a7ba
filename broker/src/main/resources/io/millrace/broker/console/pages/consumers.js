// The consumer groups and queues of a topic. The API has no index by topic, so this page describes every group.
import { get, useLoad } from '../api.js';
import { count, plural, sum } from '../format.js';
import { withTotals } from '../measure.js';
import { Card, html, link, loaded, Table } from '../ui.js';

export const Consumers = ({ topic }) => html`
  <${GroupsOfTopic} topic=${topic} title="Consumer groups" resource="groups" section="groups" column="Lag"
    totalsIn=${lagIn} empty="No consumer group that you can see reads this topic." />
  <${GroupsOfTopic} topic=${topic} title="Queues" resource="share-groups" section="queues" column="Backlog"
    totalsIn=${backlogIn} empty="No share group that you can see reads this topic." />`;

function lagIn(description, topic) {
  const partitions = description.partitions.filter(one => one.topic === topic);
  const isKnown = partitions.some(one => one.lag != null);
  return { readsTopic: partitions.length > 0, records: isKnown ? sum(partitions, one => one.lag) : null };
}

function backlogIn(description, topic) {
  const found = description.topics.find(one => one.topic === topic);
  return { readsTopic: Boolean(found), records: found?.counts.backlog };
}

/** Lists the groups of an API resource that read the topic, each with totalsIn(description, topic). */
function GroupsOfTopic({ topic, title, resource, section, column, totalsIn, empty }) {
  const isShown = one => one.totals?.readsTopic;
  const totalsOf = async ({ group }) => totalsIn(await get(resource, group), topic);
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
