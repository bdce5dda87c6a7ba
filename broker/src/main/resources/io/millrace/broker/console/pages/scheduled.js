// The delayed messages and half messages of a topic.
import { useRef } from '../lib/hooks.js';
import { change, get, query, useLoad } from '../api.js';
import { bytes, inBase64, plural, time, words } from '../format.js';
import { Paged } from '../paging.js';
import { excerpt, RecordView } from '../record.js';
import { Action, badge, Card, CloseButton, Empty, html, loaded, openDialog, Table } from '../ui.js';

export function Scheduled({ topic, title }) {
  // The keys need READ on the topic, and the rest of the list only DESCRIBE.
  const includeKeys = useRef(true);
  async function load(pageToken, pageSize) {
    const request = { topic, pageToken, pageSize, includeKeys: includeKeys.current };
    try {
      const page = await query('list-scheduled', request);
      return { ...page, rows: page.messages };
    } catch (error) {
      if (error.status !== 403 || !request.includeKeys) throw error;
      includeKeys.current = false;
      return load(pageToken, pageSize);
    }
  }
  const render = ({ rows, total }) => html`
    ${total > 0 && html`<p class="muted">${plural(total, 'message')}, in the order in which they were stored.</p>`}
    <${Table} rows=${rows} id=${one => one.id} empty="No delayed or half messages wait for this topic." columns=${[
      ['Id', one => one.id],
      ['State', one => one.state, badge],
      ['Due', one => time(one.deliverAtMillis)],
      ['Partition', one => one.partition],
      ['Key', one => one.record?.key, (_, { record }) => record ? excerpt(inBase64(record), 'key') : '–'],
      ['Size', one => one.sizeBytes, bytes],
      ['', ({ id }) => html`<button onClick=${() => showRecord(id)}>View</button>`],
      ['', ({ id }) => html`
        <${Action} label="Cancel message" title="Cancel message ${id}" danger run=${() => cancel(id)}>
          <p>The message will not be delivered, unless its delivery has already started.</p>
        <//>`],
    ]} />`;
  return html`<${Card} title=${title}><${Paged} load=${load} render=${render} /><//>`;
}

const showRecord = id => openDialog(`Scheduled message ${id}`, html`<${ScheduledRecord} id=${id} />`);

function ScheduledRecord({ id }) {
  const message = useLoad(() => get('scheduled', id, 'record'), [id], 0);
  return html`
    ${loaded(message, ({ record }) => record
      ? html`<${RecordView} record=${inBase64(record)} />`
      : html`<${Empty}>The message is no longer scheduled.<//>`)}
    <div class="row end"><${CloseButton}>Close<//></div>`;
}

async function cancel(id) {
  const { state } = await change('cancel-scheduled', { id });
  if (state !== 'SCHEDULED_STATE_CANCELLED') {
    throw new Error(`It is too late to cancel this message. Its state is "${words(state)}".`);
  }
}
