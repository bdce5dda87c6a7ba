import { useRef, useState } from '../lib/hooks.js';
import { change, get, query, reloadAll, useLoad } from '../api.js';
import { bytes, count, duration, parsePairs, plural, sum } from '../format.js';
import { totalColumn, withTotals } from '../measure.js';
import {
  Action, badge, Card, Check, Facts, Failure, Field, go, html, link, loaded, Page, partitionLink, Settings, Table, Tabs,
  Warnings,
} from '../ui.js';
import { Consumers } from './consumers.js';
import { Messages, Produce } from './messages.js';
import { Partition } from './partition.js';
import { Scheduled } from './scheduled.js';
import { isInternal } from './topology.js';

const TABS = ['messages', 'partitions', 'consumers', 'scheduled', 'settings'];
const REPLICAS_HINT = 'Unlike in Kafka, 2 replicas tolerate no broker failure. Use 3 to tolerate one. '
  + 'To change it later, run: millrace topic reassign TOPIC --replication-factor 3';

export function Topics({ path: [name, tab = 'messages', partition], parameters, status }) {
  if (partition) return html`<${Partition} topic=${name} partition=${partition} />`;
  return name ? html`<${Topic} ...${{ name, tab, parameters }} />` : html`<${TopicList} status=${status} />`;
}

/** Returns the size of a topic, or null if a leader did not report its part. This wakes no passive partition. */
async function totalsOf({ name }) {
  const { partitions } = await query('describe-topic', { name });
  return partitions.every(one => one.sizeBytes != null) ? { sizeBytes: sum(partitions, one => one.sizeBytes) } : null;
}

async function loadTopics(previous, shown) {
  const { topics } = await get('topics');
  return withTotals(topics, { previous, id: one => one.id, isShown: one => shown.has(one.id), totalsOf });
}

function TopicList({ status }) {
  const shown = useRef(new Set());
  const list = useLoad(previous => loadTopics(previous, shown.current));
  const [internal, setInternal] = useState(false);
  const down = new Set(status.data?.brokers.filter(broker => !broker.alive).map(broker => broker.id));
  function stateOf({ partitions }) {
    if (partitions.some(one => one.leader === null)) return 'NO_LEADER';
    return partitions.some(one => one.replicas.some(broker => down.has(broker))) ? 'UNDER_REPLICATED' : 'ACTIVE';
  }
  const create = ({ name, partitions, replicas, settings }) => change('create-topic', {
    name, partitions: +partitions, replicationFactor: +replicas, settings: Object.fromEntries(parsePairs(settings)),
  }).then(() => go(['topics', name]));
  const actions = html`
    <${Action} label="Create topic" primary run=${create}>
      <${Field} label="Name" name="name" required />
      <${Field} label="Partitions" name="partitions" type="number" min="1" initial="3" required />
      <${Field} label="Replication factor" name="replicas" type="number" min="1" placeholder="The cluster's default"
        hint=${REPLICAS_HINT} />
      <${Field} label="Settings" name="settings" rows="3" placeholder="retention.ms=86400000" hint="One per line." />
    <//>`;
  return html`
    <${Page} title="Topics" actions=${actions}><${Card}>${loaded(list, topics => html`
      <${Table} rows=${topics.filter(topic => internal || !isInternal(topic))} search="Search topics"
        tools=${html`<${Check} label="Internal topics" onChange=${event => setInternal(event.target.checked)} />`}
        onShown=${rows => { shown.current = new Set(rows.map(one => one.id)); }}
        empty="There are no topics that you can see. Create one to start." columns=${[
          ['Name', topic => topic.name, name => link('topics', name)],
          ['State', stateOf, badge],
          ['Partitions', topic => topic.partitions.length, count],
          ['Replicas', topic => topic.replicationFactor],
          totalColumn('Size of one copy', 'sizeBytes', bytes),
          ['Cleanup', topic => topic.settings['cleanup.policy'] ?? 'delete'],
          ['Retention', topic => topic.settings['retention.ms'] ?? 'default', ms => ms >= 0 ? duration(+ms) : ms],
        ]} />`)}
    <//><//>`;
}

function holders(partitions) {
  const names = partitions.flatMap(one => one.heldBy || [])
    .map(({ kind, name }) => `${kind.toLowerCase().replaceAll('_', ' ')} ${name || '(hidden)'}`);
  return [...new Set(names)].join(', ');
}

function Topic({ name, tab, parameters }) {
  const description = useLoad(() => query('describe-topic', { name, includeReaders: true }), [], 5000);
  async function remove({ confirmation }) {
    if (confirmation !== name) throw new Error(`Type "${name}" to delete the topic.`);
    await change('delete-topic', { name });
    go(['topics']);
  }
  const actions = html`
    <${Produce} topic=${name} />
    <${Clear} topic=${name} partitionCount=${description.data?.partitions.length} />
    <${Action} label="Delete topic" title="Delete topic ${name}" danger run=${remove}>
      <p>This deletes all records of the topic. It cannot be undone.</p>
      <${Field} label="Type the topic's name to confirm" name="confirmation" required />
    <//>`;
  return html`
    <${Page} title=${name} parents=${[['Topics', 'topics']]} actions=${description.data && actions}>
      ${loaded(description, ({ topic, partitions, remoteUrl }) => html`
        <${Warnings} of=${[...topic.warnings, ...partitions.flatMap(one => one.remote?.problem || []).slice(0, 1)]} />
        <${Facts} of=${{
          'Partitions': count(partitions.length),
          'Replication factor': topic.replicationFactor,
          ...topic.owner && { Owner: topic.owner },
          'Retained offsets': count(sum(partitions, one => one.highWatermark - one.logStartOffset)),
          ...partitions.some(one => one.heldBy) && { 'Records kept for': holders(partitions) },
          [remoteUrl ? 'Local size of one copy' : 'Size of one copy']: bytes(sum(partitions, one => one.sizeBytes)),
          ...remoteUrl && {
            'Remote size': bytes(sum(partitions, one => one.remote?.sizeBytes)),
            'Upload lag': duration(Math.max(...partitions.map(one => one.remote?.uploadLagMillis ?? 0))),
          },
        }} />
        ${remoteUrl && html`<p class="muted">Tiered to <code>${remoteUrl}</code></p>`}
        <${Tabs} base=${['topics', name]} names=${TABS} current=${tab} />
        ${tab === 'messages' && html`
          <${Messages} key=${JSON.stringify(parameters)} topic=${name} partitionCount=${partitions.length}
            parameters=${parameters} />`}
        ${tab === 'partitions' && html`<${Partitions} topic=${topic} states=${partitions} />`}
        ${tab === 'consumers' && html`<${Consumers} topic=${name} />`}
        ${tab === 'scheduled' && html`<${Scheduled} topic=${name} title="Scheduled messages" />`}
        ${tab === 'settings' && html`<${TopicSettings} topic=${topic} />`}`)}
    <//>`;
}

/** Deletes the messages of one partition after the other, and stops at the first failure. */
function Clear({ topic, partitionCount }) {
  async function run({ confirmation, partition: chosen }) {
    if (confirmation !== topic) throw new Error(`Type "${topic}" to clear the topic.`);
    const partitions = chosen ? [+chosen] : [...Array(partitionCount).keys()];
    try {
      for (const [cleared, partition] of partitions.entries()) {
        await query('delete-records', { topic, partition, beforeOffset: -1 }).catch(error => {
          const progress = `Stopped at partition ${partition}, after clearing ${cleared} of ${partitions.length}`;
          throw Object.assign(error, { message: `${progress}: ${error.message}` });
        });
      }
    } finally {
      reloadAll();
    }
    return `Cleared ${plural(partitions.length, 'partition')} of ${topic}`;
  }
  return html`
    <${Action} label="Clear messages" title="Clear the messages of ${topic}" danger run=${run}>
      <p>
        This deletes all stored messages, even those that no consumer has read. It cannot be undone. The topic keeps
        its settings and its scheduled messages, and its offsets continue.
      </p>
      <${Field} label="Partition" name="partition" type="number" min="0" max=${partitionCount - 1} placeholder="All" />
      <${Field} label="Type the topic's name to confirm" name="confirmation" required />
    <//>`;
}

/** The effective settings. A user who may not describe them still sees those that differ from the defaults. */
function TopicSettings({ topic: { name, settings: current } }) {
  const { data, error } = useLoad(() => get('topics', name, 'settings'));
  const save = (settings, resetSettings) => change('alter-topic', { name, settings, resetSettings });
  const table = data && html`
    <${Table} rows=${data.settings.toSorted((a, b) => b.overridden - a.overridden)} search="Search settings" columns=${[
      ['Name', one => one.name],
      ['Value', one => one.value, value => html`<code>${value}</code>`],
      ['Source', one => one.overridden ? 'Topic' : 'Default', (text, one) => html`
        <span class="badge ${one.overridden ? 'accent' : ''}">${text}</span>`],
      ['Default', one => one.overridden ? one.defaultValue : null, value => html`<code>${value}</code>`],
      ['Description', one => one.description, text => html`<small>${text}</small>`],
    ]} />`;
  return html`<${Failure} error=${error} /><${Settings} of=${current} save=${save} table=${table} />`;
}

function Partitions({ topic: { name, partitions }, states }) {
  const add = html`
    <${Action} label="Add partitions" run=${values => change('alter-topic', { name, partitions: +values.total })}>
      <p>Keys may then map to other partitions. Partitions cannot be removed.</p>
      <${Field} label="New total" name="total" type="number" min=${partitions.length + 1} required />
    <//>`;
  return html`
    <${Card} title="Partitions" actions=${add}>
      <${Table} rows=${partitions.map((one, i) => ({ ...one, ...states[i], topic: name }))} columns=${[
        ['Partition', one => `${one.partition}`, (_, one) => partitionLink(one)],
        ['Leader', one => one.leader, leader => leader ?? badge('NO_LEADER')],
        ['Replicas', one => one.replicas],
        ['In sync', one => one.inSyncReplicas],
        ['Start offset', one => one.logStartOffset],
        ['High watermark', one => one.highWatermark],
        ['Size', one => one.sizeBytes, bytes],
        ...states.some(one => one.remote) ? [
          ['Local from', one => one.remote?.localStartOffset],
          ['Remote size', one => one.remote?.sizeBytes, bytes],
          ['Upload lag', one => one.remote?.uploadLagMillis, duration],
        ] : [],
      ]} />
    <//>`;
}
