import { useRef, useState } from '../lib/hooks.js';
import { change, get, useLoad } from '../api.js';
import { count, duration, plural, sentence, sum, summaryText } from '../format.js';
import { totalColumn, withTotals } from '../measure.js';
import {
  Action, badge, Card, Check, Empty, Facts, Field, go, href, html, link, loaded, Page, partitionLink, Settings, Table,
  Tabs, traceLink, Warnings,
} from '../ui.js';
import { DeadLetters, DeadLetterSources } from './dead-letters.js';
import { ResetOffsets } from './groups.js';
import { Scheduled } from './scheduled.js';

const TABS = ['progress', 'in-flight', 'delayed', 'dead-letters', 'settings'];
const LARGEST_SHOWN = 5;
const NO_TOPIC = 'The group has no topic yet.';
const DEAD_LETTERED = 'Dead-lettered, all time';

const stateOf = group => group.pausedByOperator ? 'PAUSED_BY_OPERATOR' : group.paused ? 'PAUSED_BY_BREAKER' : 'ACTIVE';
const oldestAge = ({ oldestAgeMillis: millis, oldestAgeIsLowerBound }) =>
  !oldestAgeIsLowerBound ? duration(millis) : millis == null ? '?' : `≥ ${duration(millis)}`;

export const Queues = ({ path: [group, tab = 'progress'] }) =>
  group ? html`<${Queue} group=${group} tab=${tab} />` : html`<${QueueList} />`;

const deadLetteredOf = ({ partitions }) => sum(partitions, one => one.deadLettered);
const atLeast = (number, { countsAreLowerBounds }) => `${countsAreLowerBounds ? '≥ ' : ''}${count(number)}`;

async function totalsOf({ group }) {
  const description = await get('share-groups', group);
  const { counts, countsAreLowerBounds, oldestAgeMillis, oldestAgeIsLowerBound } = description;
  const deadLettered = deadLetteredOf(description);
  return { ...counts, countsAreLowerBounds, deadLettered, oldestAgeMillis, oldestAgeIsLowerBound };
}

async function loadQueues(previous, shown) {
  const { groups } = await get('share-groups');
  return withTotals(groups, { previous, id: one => one.group, isShown: one => shown.has(one.group), totalsOf });
}

function QueueList() {
  const shown = useRef(new Set());
  const list = useLoad(previous => loadQueues(previous, shown.current));
  return html`
    <${Page} title="Queues"><${Card}>${loaded(list, groups => html`
      <${Table} rows=${groups} search="Search share groups" columns=${[
        ['Share group', one => one.group, name => link('queues', name)],
        ['State', stateOf, badge],
        ['Members', one => one.members],
        totalColumn('Backlog', 'backlog', atLeast),
        totalColumn('Scheduled', 'scheduled', atLeast),
        totalColumn('Oldest message', 'oldestAgeMillis', (_, totals) => oldestAge(totals)),
        totalColumn(DEAD_LETTERED, 'deadLettered', count),
      ]}
        onShown=${rows => { shown.current = new Set(rows.map(one => one.group)); }}
        empty="There are no share groups that you can see. Start one with: millrace queue consume TOPIC --group NAME"
      />`)}
    <//><//>`;
}

/** The card of the overview. It is absent while there is no queue to show. */
export function LargestQueues() {
  const shown = useRef(new Set());
  const list = useLoad(previous => loadQueues(previous, shown.current), [], 5000);
  const groups = list.data ?? [];
  const measured = groups.filter(one => one.totals).sort((a, b) => b.totals.backlog - a.totals.backlog);
  const largest = measured.slice(0, LARGEST_SHOWN);
  const backlog = plural(sum(measured, one => one.totals.backlog), 'message');
  const isLowerBound = measured.length < groups.length || measured.some(one => one.totals.countsAreLowerBounds);
  shown.current = new Set(largest.map(one => one.group));
  return (groups.length > 0 || list.error) && html`
    <${Card} title="Queue backlog">${loaded(list, () => html`
      <p class="muted">
        ${isLowerBound && 'At least '}${backlog} in ${plural(groups.length, 'share group')}.
      </p>
      <${Table} rows=${largest} empty="No backlog could be measured." columns=${[
        ['Share group', one => one.group, name => link('queues', name)],
        ['State', stateOf, badge],
        totalColumn('Backlog', 'backlog', atLeast),
        totalColumn('Oldest message', 'oldestAgeMillis', (_, totals) => oldestAge(totals)),
      ]} />`)}
    <//>`;
}

/** A group that was deleted meanwhile must not be created again. */
const alter = (group, settings, reset) => change('alter-share-group', { group, settings, reset, mustExist: true });

function Purge({ group, topics }) {
  const run = ({ topic, delayed }) => change('purge-share-group', { group, topic, cancelDelayed: Boolean(delayed) });
  return topics.length > 0 && html`
    <${Action} label="Purge messages" title="Purge the messages of ${group}" danger run=${run}>
      <${PurgeFields} topics=${topics} />
    <//>`;
}

function PurgeFields({ topics }) {
  const [chosen, choose] = useState(topics[0]);
  return html`
    <p>This discards the group's waiting, retrying and leased messages.</p>
    <${Field} label="Topic" name="topic" options=${Object.fromEntries(topics.map(one => [one.topic, one.topic]))}
      onChange=${event => choose(topics[event.target.selectedIndex])} />
    ${chosen.deletesFinishedRecords ? html`
      <p class="notice warning">
        The topic deletes the records one to two minutes after all of its readers have finished them. A reset cannot
        bring them back.
      </p>` : html`<p>The records stay in the topic until its retention removes them.</p>`}
    <${Check} label="Also cancel the topic's delayed messages, for all of its readers" name="delayed" />`;
}

function Queue({ group, tab }) {
  const description = useLoad(() => get('share-groups', group));
  const topics = description.data?.topics ?? [];
  const forEachTopic = render => topics.length ? topics.map(one => render(one.topic)) : html`<${Empty}>${NO_TOPIC}<//>`;
  const actions = html`
    ${!description.data?.pausedByOperator && html`
      <${Action} label="Pause" title="Pause ${group}" run=${() => alter(group, { paused: 'true' }, [])}>
        <p>This stops all deliveries. Consumers can finish the messages that they hold.</p>
      <//>`}
    ${description.data?.paused && html`
      <${Action} label="Resume" title="Resume ${group}" run=${() => alter(group, {}, ['paused'])}>
        <p>This continues the deliveries, even if the circuit breaker has paused them.</p>
      <//>`}
    <${Purge} group=${group} topics=${topics} />
    <${ResetOffsets} action="reset-share-group" group=${group} topics=${topics.map(one => one.topic)}>
      <p>This discards pending retries and delivery counts. Dead letters stay.</p>
      <${Warnings} of=${topics.filter(one => one.deletesFinishedRecords).map(({ topic }) =>
        `The topic ${topic} deletes finished records, including those that a reset skips. They cannot be restored.`)} />
    <//>
    <${Action} label="Delete group" title="Delete share group ${group}" danger
      run=${() => change('delete-share-group', { group }).then(() => go(['queues']))}>
      <p>This deletes the group's progress and settings. The group must have no members.</p>
    <//>`;
  return html`
    <${Page} title=${group} parents=${[['Queues', 'queues']]} actions=${description.data && actions}>
      ${loaded(description, data => html`
        ${data.countsAreLowerBounds && html`
          <p class="notice warning">A partition or a scheduler is unavailable, so the counts may be too low.</p>`}
        <${Facts} of=${{
          'State': badge(stateOf(data)),
          'Visible': atLeast(data.counts.visible, data),
          ...data.counts.blocked > 0 && { 'Of these, behind their key': count(data.counts.blocked) },
          'In flight': count(data.counts.inFlight),
          'Delayed': atLeast(data.counts.delayed, data),
          'Oldest message': oldestAge(data),
          [DEAD_LETTERED]: count(deadLetteredOf(data)),
        }} />
        <${Tabs} base=${['queues', group]} names=${TABS} current=${tab} />
        ${tab === 'progress' && html`
          <${ExpressionFailures} ...${data} /><${Backlogs} ...${data} /><${Progress} ...${data} />`}
        ${tab === 'in-flight' && html`<${InFlight} group=${group} />`}
        ${tab === 'delayed' && html`
          ${data.counts.delayed > data.counts.scheduled && html`
            <p class="notice">
              Retries and other delayed messages that are already in a topic are listed
              under <a href=${href(['queues', group, 'in-flight'])}>In flight</a>.
            </p>`}
          ${forEachTopic(topic => html`<${Scheduled} key=${topic} topic=${topic} title="Scheduled for ${topic}" />`)}`}
        ${tab === 'dead-letters' && html`
          <${DeadLetterSources} queue=${group} />
          ${forEachTopic(topic => html`<${DeadLetters} key=${topic} group=${group} topic=${topic} />`)}`}
        ${tab === 'settings' && html`
          <${Settings} of=${data.settings} save=${(settings, reset) => alter(group, settings, reset)} />`}`)}
    <//>`;
}

const ExpressionFailures = ({ expressionFailures }) => expressionFailures.length > 0 && html`
  <${Card} title="Expressions that fail on records">
    <${Table} rows=${expressionFailures} columns=${[
      ['Setting', one => one.setting],
      ['Failures', one => one.count, count],
      ['Effect', one => one.waiting ? 'Group waits'
        : one.deadLettered ? 'Dead letter' : one.setting === 'filter' ? 'Skipped' : 'Default used'],
      ['Last record', one => `${one.topic}-${one.partition} ${one.offset}`, (_, one) => traceLink(one)],
      ['Last error', one => sentence(one.lastError)],
    ]} />
  <//>`;

const Backlogs = ({ settings, levels, largestKeys, unscanned }) => html`
  ${(settings.priority || settings['fairness.key']) && unscanned > 0 && html`
    <p class="muted">
      Not scanned yet, so in no level or key: ${plural(unscanned, 'offset')}. A group scans while it has consumers.
    </p>`}
  ${settings.priority && html`
    <${Card} title="Priority levels">
      <${Table} rows=${levels} empty="There is no scanned backlog, or you may not describe all topics." columns=${[
        ['Level', one => one.level],
        ['Backlog', one => one.backlog, count],
        ['Oldest message', one => one.oldestAgeMillis, duration],
      ]} />
    <//>`}
  ${settings['fairness.key'] && html`
    <${Card} title="Largest fairness keys">
      <${Table} rows=${largestKeys} empty="There is no scanned backlog, or you may not read all topics." columns=${[
        ['Key', one => one.key, key => key || html`<i class="muted">Default key</i>`],
        ['Backlog', one => one.backlog, count],
        ['In flight', one => one.leased, count],
        ['Oldest message', one => one.oldestAgeMillis, duration],
      ]} />
    <//>`}`;

const Progress = ({ members, partitions, unreadPartitions }) => html`
  <${Card} title="Members">
    <${Table} rows=${members} empty="No worker is connected." columns=${[
      ['Member', one => one.memberId],
      ['Connection', one => one.polls ? 'Polls' : 'Session'],
      ['Client', one => one.clientId],
      ['Host', one => one.clientHost],
      ['Topics', one => one.topics],
      ['In flight', one => one.leased, count],
    ]} />
  <//>
  <${Card} title="Partitions">
    <${Table} rows=${[...partitions, ...unreadPartitions]} empty=${NO_TOPIC} columns=${[
      ['Partition', one => `${one.topic}-${one.partition}`, (_, one) => partitionLink(one)],
      ['Start offset', one => one.startOffset],
      ['Backlog', one => one.backlog, count],
      ['In flight', one => one.leased, count],
      ['Delayed', one => one.delayed, count],
      [DEAD_LETTERED, one => one.deadLettered, count],
      ['Lost', one => one.lost, count],
    ]} />
  <//>`;

function InFlight({ group }) {
  const list = useLoad(() => get('share-groups', group, 'messages'), [], 2000);
  return html`
    <${Card} title="Leased, retrying and blocked messages">${loaded(list, ({ messages, truncated }) => html`
      ${truncated && html`<p class="muted">The first ${messages.length} messages.</p>`}
      <${Table} rows=${messages} empty="No message is in flight or waits for a retry." columns=${[
        ['Message', one => `${one.topic}-${one.partition} ${one.offset}`, (_, one) => traceLink(one)],
        ['State', one => one.state, badge],
        ['Deliveries', one => one.deliveryCount],
        ['Details', one => summaryText(one.summary)],
      ]} />`)}
    <//>`;
}
