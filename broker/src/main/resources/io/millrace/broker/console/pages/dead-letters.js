// The dead letters of a queue. They are in TOPIC.dlq, or in a dead-letter queue, from which a redrive moves them.
import { useState } from '../lib/hooks.js';
import { change, get, query, useLoad } from '../api.js';
import { count, inBase64, sentence, time } from '../format.js';
import { Paged } from '../paging.js';
import { excerpt, RecordView } from '../record.js';
import {
  Action, badge, Card, CloseButton, Facts, Field, href, html, link, loaded, openDialog, Table, traceLink,
} from '../ui.js';

const positionOf = ({ deadLetterTopic, partition, record: { offset } }) => ({ deadLetterTopic, partition, offset });
const idOf = letter => Object.values(positionOf(letter)).join(':');

/** Links from a dead-letter queue to the queues whose dead letters it holds, where they can be redriven. */
export function DeadLetterSources({ queue }) {
  const { data } = useLoad(() => get('share-groups'), [], 0);
  const sources = data?.groups.filter(one => one.deadLetterTopic === queue) ?? [];
  return sources.length > 0 && html`
    <p class="notice row">
      This is a dead-letter queue. See and redrive its messages in the queues that they came from:
      ${sources.map(({ group }) => html`<a href=${href(['queues', group, 'dead-letters'])}>${group}</a>`)}
    </p>`;
}

export function DeadLetters({ group, topic }) {
  const [queue, setQueue] = useState(); // the name of the dead-letter queue, or null if there is none
  async function load(pageToken, limit) {
    const page = await query('list-dead-letters', { group, topic, limit, pageToken });
    setQueue(page.isQueue ? page.deadLetterTopic : null);
    return { ...page, rows: page.deadLetters };
  }
  const source = { group, topic, queue };
  const render = ({ rows }) => html`
    <${Table} rows=${rows} id=${idOf} empty="No dead letters." columns=${[
      ['Time', one => time(one.record.timestampMillis)],
      ['Original', one => `${one.originalPartition} ${one.originalOffset}`,
        (_, one) => traceLink({ topic, partition: one.originalPartition, offset: one.originalOffset })],
      ['Key', one => one.record.key, (_, one) => excerpt(inBase64(one.record), 'key')],
      ['Deliveries', one => one.deliveryCount],
      ['Last worker', one => one.lastConsumer],
      ['Reason', one => one.failureReason, (reason, one) => html`${one.inFlight && badge('LEASED')} ${reason}`],
      ['', one => html`
        <button onClick=${() => showLetter(topic, one)}>View</button><${RedriveOne} ...${source} letter=${one} />`],
    ]} />`;
  const actions = queue !== undefined && html`<${RedriveAll} ...${source} /><${PurgeAll} ...${source} />`;
  return html`
    <${Card} title="Dead letters from ${topic}" actions=${actions}>
      ${queue && html`<p class="muted">They are in the dead-letter queue ${link('queues', queue)}.</p>`}
      <${Paged} load=${load} render=${render} />
    <//>
    ${queue && html`<${Tasks} key=${queue} ...${source} />`}`;
}

/** A task continues after its request, so its start must not read as its success. */
const outcomeOf = ({ task }) => task && `Started a task in ${task.deadLetterTopic}. See its progress on this page.`;

/** Other groups may read the original topic, so a group that does not have its name must choose the destination. */
const Destination = ({ group, topic }) => html`
  <${Field} label="Destination topic" name="destination" placeholder=${topic} required=${group !== topic}
    hint="Every reader of this topic receives the new records." />`;

function RedriveOne({ group, topic, queue, letter }) {
  const run = ({ destination }) => change('redrive-dead-letter', { group, topic, ...positionOf(letter), destination });
  return html`
    <${Action} label="Redrive" title="Redrive dead letter ${idOf(letter)}" run=${run}>
      ${letter.deadLetterTopic === queue ? html`
        <p>This moves the message out of ${queue}. It becomes a new record, with a new message id.</p>
        <${Destination} group=${group} topic=${topic} />` : html`
        <p>This delivers the message again, to ${group} only. "Redrive all" then skips it.</p>`}
    <//>`;
}

function RedriveAll({ group, topic, queue }) {
  const run = ({ destination, rate }) =>
    change('redrive-dead-letters', { group, topic, destination, messagesPerSecond: rate ? +rate : undefined })
      .then(outcomeOf);
  return html`
    <${Action} label="Redrive all" run=${run}>
      ${queue ? html`
        <p>This moves all dead letters from ${topic} out of ${queue}. They become new records, with new message ids.</p>
        <${Destination} group=${group} topic=${topic} />
        <${Field} label="Messages per second" name="rate" type="number" min="1" placeholder="No limit" />` : html`
        <p>This delivers all dead letters from ${topic} again, to ${group} only.</p>`}
    <//>`;
}

const PurgeAll = ({ group, topic, queue }) => html`
  <${Action} label="Purge all" danger run=${() => change('purge-dead-letters', { group, topic }).then(outcomeOf)}>
    <p>This discards the dead letters of ${group} from ${topic}. They can then no longer be redriven.</p>
    ${queue && html`<p>They are deleted from ${queue}. The dead letters of other queues stay there.</p>`}
  <//>`;

/** The recent tasks that cover these dead letters. A task without a group covers the whole dead-letter queue. */
function Tasks({ group, topic, queue: deadLetterTopic }) {
  const list = useLoad(() => query('list-dead-letter-tasks', { deadLetterTopic }));
  const tasks = list.data?.tasks.filter(one => !one.group || (one.group === group && one.topic === topic)) ?? [];
  return (tasks.length > 0 || list.error) && html`
    <${Card} title="Redrives and purges of ${topic}">${loaded(list, () => html`
      <${Table} rows=${tasks} id=${one => one.id} columns=${[
        ['Started', one => time(one.startedMillis)],
        ['Task', one => one.purge ? 'Purge' : `Redrive to ${one.destination || one.topic || 'each source'}`],
        ['State', one => one.status, badge],
        ['Finished', one => one.finished, count],
        ['Skipped', one => one.skipped, count],
        ['Failure', one => sentence(one.failureReason)],
        ['', ({ id, status }) => status === 'RUNNING' && html`
          <${Action} label="Cancel task" run=${() => change('cancel-dead-letter-task', { deadLetterTopic, id })}>
            <p>The dead letters that the task has not taken yet stay in ${deadLetterTopic}.</p>
          <//>`],
      ]} />`)}
    <//>`;
}

const showLetter = (topic, letter) =>
  openDialog(`Dead letter ${idOf(letter)}`, html`<${DeadLetter} request=${{ topic, ...positionOf(letter) }} />`);

function DeadLetter({ request }) {
  const letter = useLoad(() => query('get-dead-letter', request), [], 0);
  return html`
    ${loaded(letter, ({ record, messageId }) => html`
      ${messageId && html`<${Facts} of=${{ 'Message id': messageId }} />`}
      <${RecordView} record=${inBase64(record)} />`)}
    <div class="row end"><${CloseButton}>Close<//></div>`;
}
