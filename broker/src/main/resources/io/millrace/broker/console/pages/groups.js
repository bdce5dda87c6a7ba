import { useState } from '../lib/hooks.js';
import { change, get, query, useLoad } from '../api.js';
import { count, sum } from '../format.js';
import {
  Action, badge, Card, Facts, Field, go, html, link, loaded, Page, partitionLink, Table, TimeField,
} from '../ui.js';

export const Groups = ({ path: [group], status }) =>
  group ? html`<${Group} group=${group} />` : html`<${GroupList} lags=${status.data?.lags ?? []} />`;

function GroupList({ lags }) {
  const list = useLoad(() => get('groups'));
  const byGroup = Map.groupBy(lags, lag => lag.group);
  return html`
    <${Page} title="Consumer groups"><${Card}>${loaded(list, ({ groups }) => html`
      <${Table} rows=${groups} search="Search groups" columns=${[
        ['Group', one => one.group, name => link('groups', name)],
        ['State', one => one.state, badge],
        ['Protocol', one => one.protocol],
        ['Members', one => one.members],
        ['Lag', one => byGroup.has(one.group) ? sum(byGroup.get(one.group), lag => lag.records) : null, count],
      ]} empty="There are no groups that you can see. Start one with: millrace consume TOPIC --group NAME" />`)}
    <//><//>`;
}

const partitionCount = topics => sum(topics, topic => topic.partitions.length);

function Group({ group }) {
  const description = useLoad(() => get('groups', group));
  const actions = description.data && html`
    <${ResetOffsets} action="reset-offsets" group=${group}
      topics=${description.data.partitions.map(one => one.topic)} />
    <${Action} label="Delete group" title="Delete group ${group}" danger
      run=${() => change('delete-group', { group }).then(() => go(['groups']))}>
      <p>This deletes the group's committed offsets. The group must have no members.</p>
    <//>`;
  return html`
    <${Page} title=${group} parents=${[['Consumer groups', 'groups']]} actions=${actions}>
      ${loaded(description, ({ state, protocol, assignor, members, partitions }) => html`
        <${Facts} of=${{
          State: badge(state), Lag: count(sum(partitions, one => one.lag)), Protocol: protocol || null,
          Assignor: assignor || null,
        }} />
        <${Card} title="Members">
          <${Table} rows=${members} empty="No consumer is connected." columns=${[
            ['Member', one => one.memberId],
            ['Client', one => one.clientId],
            ['Host', one => one.clientHost],
            ['Subscription', one => one.subscription.pattern || one.subscription.topics],
            ['Partitions', one => partitionCount(one.assignment)],
            ['Revoking', one => partitionCount(one.revoking)],
          ]} />
        <//>
        <${Card} title="Offsets">
          <${Table} rows=${partitions} empty="The group has no partitions." columns=${[
            ['Partition', one => `${one.topic}-${one.partition}`, (_, one) => partitionLink(one)],
            ['Member', one => one.memberId],
            ['Committed', one => one.committedOffset],
            ['End', one => one.latestOffset],
            ['Lag', one => one.lag, count],
          ]} />
        <//>`)}
    <//>`;
}

/** Applies exactly the offsets of its preview, so that it skips no record that arrives before the confirmation. */
export function ResetOffsets({ action, group, topics, children }) {
  async function preview({ topic, to, offset, time }) {
    const position = { offset: { offset: +offset }, time: { timestampMillis: Date.parse(time) } }[to] ?? { [to]: true };
    const { offsets } = await query(action, { group, partitions: topic ? [{ topic }] : [], ...position, dryRun: true });
    const view = html`
      <${Table} rows=${offsets} empty="No offset would change." columns=${[
        ['Partition', one => `${one.topic}-${one.partition}`],
        ['Now', one => one.before],
        ['After', one => one.after],
        ['Effect', effectOf],
      ]} />`;
    return { view, plan: { offsets } };
  }
  const run = (_, plan) => plan.offsets.length ? change(action, { group, plan }) : 'No offset has changed';
  const options = Object.fromEntries([['', 'All topics'], ...topics.map(topic => [topic, topic])]);
  return html`
    <${Action} label="Reset offsets" danger preview=${preview} run=${run}>
      <p>Stop the group's consumers first.</p>
      ${children}
      <${Field} label="Topic" name="topic" options=${options} initial="" />
      <${Position} />
    <//>`;
}

function effectOf({ before, after }) {
  if (before === null || before === after) return null;
  return after > before ? `Skips ${count(after - before)}` : `Repeats ${count(before - after)}`;
}

function Position() {
  const [to, setTo] = useState();
  return html`
    <${Field} label="Reset to" name="to" onChange=${event => setTo(event.target.value)}
      options=${{ earliest: 'Earliest', latest: 'Latest', offset: 'Offset', time: 'Time' }} />
    ${to === 'offset' && html`<${Field} label="Offset" name="offset" type="number" min="0" required />`}
    ${to === 'time' && html`<${TimeField} name="time" />`}`;
}
