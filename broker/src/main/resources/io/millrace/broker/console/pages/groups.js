import { useState } from '../lib/hooks.js';
import { change, get, query, useLoad } from '../api.js';
import { count, sum } from '../format.js';
import { Action, badge, Card, Facts, Field, go, html, link, loaded, Page, partitionLink, Table } from '../ui.js';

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
    <${ResetOffsets} action="reset-offsets" ...${description.data} />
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

export function ResetOffsets({ action, group, partitions, children }) {
  const request = ({ topic, to, offset, time }) => ({
    group,
    partitions: topic ? [{ topic }] : [],
    ...{ offset: { offset: +offset }, time: { timestampMillis: Date.parse(time) } }[to] ?? { [to]: true },
  });
  const preview = async values => html`
    <${Table} rows=${(await query(action, { ...request(values), dryRun: true })).offsets} columns=${[
      ['Partition', one => `${one.topic}-${one.partition}`],
      ['Now', one => one.before],
      ['After', one => one.after],
      ['Effect', effectOf],
    ]} empty="No offset would change." />`;
  const topics = Object.fromEntries([['', 'All topics'], ...partitions.map(({ topic }) => [topic, topic])]);
  return html`
    <${Action} label="Reset offsets" danger preview=${preview}
      run=${values => change(action, request(values))}>
      <p>Stop the group's consumers first.</p>
      ${children}
      <${Field} label="Topic" name="topic" options=${topics} initial="" />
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
    ${to === 'time' && html`<${Field} label="Time" name="time" type="datetime-local" step="1" required />`}`;
}
