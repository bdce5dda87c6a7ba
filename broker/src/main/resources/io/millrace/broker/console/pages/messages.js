import { useEffect, useState } from '../lib/hooks.js';
import { change, events } from '../api.js';
import { Export, toJson } from '../export.js';
import { parsePairs, plural, time } from '../format.js';
import { Reader } from '../reader.js';
import { excerpt, RecordView } from '../record.js';
import {
  Action, Card, Check, CloseButton, CopyButton, Failure, Field, go, html, Loading, openDialog, submitting, Table,
  TimeField, traceLink, Warnings,
} from '../ui.js';

const PARTITIONS_MAX = 32;
const TAIL_RECORDS = 200;
const STARTS = { newest: 'Newest', oldest: 'Oldest', offset: 'Offset', time: 'Time', live: 'Live tail' };

export function Produce({ topic }) {
  async function run({ key, value, headers, partition, tombstone }) {
    const record = {
      key: key || null,
      value: tombstone ? null : value,
      headers: parsePairs(headers).map(([name, text]) => ({ key: name, value: text })),
    };
    const written = await change('produce', {
      topic, partition: partition ? +partition : undefined, records: { records: [record] },
    });
    return `Written to partition ${written.partition} at offset ${written.offsets[0]}`;
  }
  return html`
    <${Action} label="Produce" title="Produce to ${topic}" primary run=${run}>
      <${Field} label="Key" name="key" placeholder="None" />
      <${Field} label="Value" name="value" rows="6" />
      <${Check} label="Send a tombstone (null) instead" name="tombstone" />
      <${Field} label="Headers" name="headers" rows="2" hint="One name=value per line." />
      <${Field} label="Partition" name="partition" type="number" min="0" placeholder="Chosen by the key" />
    <//>`;
}

/** The message browser. Its query is in the address. */
export function Messages({ topic, partitionCount, parameters }) {
  const canReadAll = partitionCount <= PARTITIONS_MAX;
  const { from = 'newest', at, text, filter, partition = canReadAll ? '' : '0' } = parameters;
  const partitions = partition ? [+partition] : [...Array(partitionCount).keys()];
  const [start, setStart] = useState(from);
  const [version, setVersion] = useState(0);
  const reload = () => setVersion(previous => previous + 1);
  useEffect(() => {
    if (from !== 'live') events.addEventListener('change', reload);
    return () => events.removeEventListener('change', reload);
  }, []);
  function search(values) {
    const before = location.hash;
    go(['topics', topic, 'messages'], { ...values, at: start === 'time' ? Date.parse(values.at) : values.at });
    if (location.hash === before) reload();
  }
  return html`
    <${Card}>
      <form class="row query" onSubmit=${submitting(search)}>
        <${Field} label="Start" name="from" options=${STARTS} initial=${from}
          onChange=${e => setStart(e.target.value)} />
        ${start === 'offset' && html`
          <${Field} label="Offset" name="at" type="number" min="0" initial=${from === start ? at : 0} required />`}
        ${start === 'time' && html`<${TimeField} name="at" initial=${from === start ? +at : Date.now() - 60_000} />`}
        <${Field} label="Partition" name="partition" type="number" min="0" max=${partitionCount - 1}
          initial=${partition} placeholder=${canReadAll ? 'All' : ''} required=${!canReadAll} />
        <${Field} label="Contains text" name="text" type="search" wide initial=${text}
          placeholder="In a key, value or header" />
        <${Field} label="CEL filter" name="filter" type="search" wide initial=${filter}
          placeholder='headers.region == "eu" && json.amount > 100' />
        <button>Search</button>
      </form>
      <${Results} key=${version} ...${{ topic, partitions, from, at, text, filter }} />
    <//>`;
}

function Results(selection) {
  const isLive = selection.from === 'live';
  const [reader] = useState(() => new Reader(selection));
  const [{ records, error, busy }, setState] = useState({ busy: true });
  const [paused, setPaused] = useState(false);
  async function read() {
    setState({ records, error, busy: true });
    try {
      const found = isLive ? [...await reader.tail(), ...records ?? []].slice(0, TAIL_RECORDS) : await reader.next();
      setState({ records: found });
    } catch (error) {
      setState({ records, error });
    }
  }
  useEffect(() => {
    read();
    return () => reader.close();
  }, []);
  useEffect(() => {
    const continues = isLive && !busy && !paused && ![400, 403, 404].includes(error?.status);
    const timer = continues && setInterval(() => document.hidden || read(), 1000);
    return () => clearInterval(timer);
  }, [busy, paused, records, error]);
  const more = reader.backwards ? 'Older' : 'Newer';
  const empty = isLive ? 'Waiting for new messages…' : reader.hasMore ? 'No matches so far.' : 'No messages found.';
  return html`
    <${Failure} error=${error} />
    <${Warnings} of=${error ? [] : reader.warnings} />
    ${!records ? busy && html`<${Loading} />` : html`
      <div class="row">
        <span class="muted grow">
          ${plural(records.length, 'message')}
          ${!isLive && (selection.filter || selection.text) && ` · ${plural(reader.scanned, 'offset')} searched`}
          ${reader.skipped > 0 && ` · ${plural(reader.skipped, 'offset')} skipped to keep up`}
        </span>
        <${Export} selection=${selection} shown=${records} shownWarnings=${reader.warnings} />
        ${isLive ? html`<button onClick=${() => setPaused(!paused)}>${paused ? 'Resume' : 'Pause'}</button>` : html`
          <button disabled=${busy || !reader.hasMore} onClick=${read}>${more}</button>`}
      </div>
      ${reader.stoppedBy && !error && html`
        <p class="notice warning">The search stopped early at ${reader.stoppedBy}. Click ${more} to continue.</p>`}
      ${reader.skipReason && html`
        <p class="notice ${records.length ? '' : 'warning'}">
          The filter skipped messages that lack what it reads (${reader.skipReason}).
        </p>`}
      <${Table} rows=${records} id=${one => `${one.partition}:${one.offset}`} empty=${empty} columns=${[
        ['Time', one => time(one.timestampMillis)],
        ['Partition', one => one.partition],
        ['Offset', one => one.offset],
        ['Key', one => one.key, (key, one) => excerpt(one, 'key')],
        ['Value', one => one.value, (value, one) => excerpt(one, 'value')],
        ['', one => html`<button onClick=${() => showMessage(one)}>View</button>`],
      ]} />`}`;
}

const showMessage = record => openDialog(`${record.topic}-${record.partition} @ ${record.offset}`, html`
  <${RecordView} record=${record} />
  <div class="row end">
    ${traceLink(record, 'Where is this message?')}
    <${CopyButton} label="Copy as JSON" text=${() => toJson(record)} />
    <${CloseButton}>Close<//>
  </div>`);
