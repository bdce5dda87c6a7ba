// The export of messages to a file, which the browser builds from ordinary fetches.
import { useEffect, useRef } from './lib/hooks.js';
import { bytes, plural, toBytes } from './format.js';
import { Reader } from './reader.js';
import { Action, Field, html, Warnings } from './ui.js';

const LIMITS = { records: 10_000, offsets: 1_000_000, bytes: 64 * 1024 * 1024, millis: 60_000 };
const FORMATS = { jsonl: 'JSON Lines', csv: 'CSV' };
const CSV_HEADER = 'topic,partition,offset,timestamp,key,value,headers\r\n';
const STRICT_UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Returns valid UTF-8 as text, and other bytes under the name with the suffix Base64. */
function field(name, base64) {
  try {
    return { [name]: base64 === null ? null : STRICT_UTF8.decode(toBytes(base64)) };
  } catch {
    return { [`${name}Base64`]: base64 };
  }
}

const headersOf = record => record.headers.map(({ key, value }) => ({ key, ...field('value', value) }));

/** Returns a record in the format of 'millrace consume --raw --format json', which 'produce --from-json' reads. */
export function toJson(record) {
  const { topic, partition, offset, timestampMillis, key, value } = record;
  const content = { ...field('key', key), ...field('value', value) };
  const headers = record.headers.length ? headersOf(record) : undefined;
  return JSON.stringify({ topic, partition, offset, timestampMillis, ...content, headers });
}

/** Quotes a cell (RFC 4180). The apostrophe keeps a spreadsheet from running the text as a formula. */
const cell = text => `"${text.replace(/^\s*[=+\-@]/, "'$&").replaceAll('"', '""')}"`;
const contentCell = base64 => base64 === null ? '' : cell(field('text', base64).text ?? `base64:${base64}`);

function toCsv(record) {
  const { topic, partition, offset, timestampMillis, key, value } = record;
  const position = [cell(topic), partition, offset, new Date(timestampMillis).toJSON()];
  return [...position, contentCell(key), contentCell(value), cell(JSON.stringify(headersOf(record)))].join();
}

function toFile(topic, records, format) {
  const lines = format === 'csv'
    ? [CSV_HEADER, ...records.map(record => `${toCsv(record)}\r\n`)]
    : records.map(record => `${toJson(record)}\n`);
  return new File(lines, `${topic}.${format}`, { type: 'application/octet-stream' });
}

function download(file) {
  const href = URL.createObjectURL(file);
  Object.assign(document.createElement('a'), { href, download: file.name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/** Exports the messages that are shown, or those of the whole query. The preview says if the file is incomplete. */
export function Export({ selection, shown, shownWarnings }) {
  const running = useRef();
  async function preview({ scope, format }) {
    const reader = scope === 'all' ? new Reader(selection) : null;
    running.current = reader;
    const records = reader ? await reader.next(LIMITS) : shown;
    const file = toFile(selection.topic, records, format);
    const reason = reader?.hasMore && (reader.stoppedBy ?? `the limit of ${plural(LIMITS.records, 'message')}`);
    const view = html`
      <p>${file.name} has ${plural(records.length, 'message')} in ${bytes(file.size)}.</p>
      <${Warnings} of=${reader ? reader.warnings : shownWarnings} />
      ${reason && html`
        <p class="notice warning">The export stopped early at ${reason}. Use millrace consume for more.</p>`}`;
    return { view, plan: file };
  }
  const scopes = { page: 'The messages on this page', ...selection.from !== 'live' && { all: 'All that match' } };
  return html`
    <${Action} label="Export" title="Export messages" preview=${preview} run=${(_, file) => download(file)}>
      <${ExportFields} running=${running} scopes=${scopes} />
    <//>`;
}

/** Closing the dialog ends its export. */
function ExportFields({ running, scopes }) {
  useEffect(() => () => {
    running.current?.close();
    running.current = null;
  }, []);
  return html`
    <${Field} label="Messages" name="scope" options=${scopes} />
    <${Field} label="Format" name="format" options=${FORMATS}
      hint="JSON Lines keeps the exact bytes, and millrace produce --from-json reads it. CSV is for spreadsheets." />`;
}
