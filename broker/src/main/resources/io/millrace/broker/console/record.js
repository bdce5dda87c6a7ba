// The views of a record. Its content is untrusted, and can be binary or very large.
import { useMemo, useState } from './lib/hooks.js';
import { idHeader, useDecoded } from './decoder.js';
import { bytes, hexDump, indentJson, toBytes, toText } from './format.js';
import { CopyButton, href, html, Table } from './ui.js';

const SHOWN_BYTES_MAX = 128 * 1024;
const INDENTED_LENGTH_MAX = 4 * SHOWN_BYTES_MAX;
const HEADER_LENGTH_MAX = 1000;
const NULL = html`<i class="muted">null</i>`;

export const schemaLink = id => html`<a href=${href(['schemas'], { id })}>Schema ${id}</a>`;

/** Shows the start of a record's 'key' or 'value' on one line. */
export const excerpt = (record, part) =>
  record[part] === null ? NULL : html`<${Excerpt} base64=${record[part]} header=${idHeader(record, part)} />`;

function Excerpt({ base64, header }) {
  const { schemaId, json, problem } = useDecoded(base64, { header, isExcerpt: true });
  return html`
    <div class="labelled">
      <code class="excerpt">${json?.slice(0, 180) ?? toText(base64.slice(0, 240))}</code>
      ${json && html`<span class="badge accent">${schemaLink(schemaId)}</span>`}
      ${problem && html`<span class="badge" title=${problem}>Not decoded</span>`}
    </div>`;
}

const shortened = text => text.length > HEADER_LENGTH_MAX ? `${text.slice(0, HEADER_LENGTH_MAX)}…` : text;

/** Splits text into boxes, at line ends if possible. A long run of accents or mixed directions would freeze the tab. */
export const chunks = text =>
  text.match(/.{1,1000}(\n|$)|.{1,1000}/gsu)?.map(part => html`<span class="chunk">${part}<//>`);

/** A key or value of cutAtBytes counts as truncated. */
export const RecordView = ({ record, cutAtBytes }) => html`
  <${Payload} name="Key" base64=${record.key} header=${idHeader(record, 'key')} cutAtBytes=${cutAtBytes} />
  <${Payload} name="Value" base64=${record.value} header=${idHeader(record, 'value')} cutAtBytes=${cutAtBytes} />
  <${Table} rows=${record.headers} empty="No headers." columns=${[
    ['Header', header => shortened(header.key)],
    ['Value', header => header.value, value => value === null ? NULL : html`
      <code>${shortened(toText(value.slice(0, 8 * HEADER_LENGTH_MAX)))}</code>`],
  ]} />`;

function Payload({ name, base64, header, cutAtBytes }) {
  const [chosen, choose] = useState();
  const { data, raw } = useMemo(() => {
    const data = toBytes(base64 ?? ''), shown = data.subarray(0, SHOWN_BYTES_MAX);
    const text = new TextDecoder().decode(shown, { stream: shown.length < data.length });
    return { data, raw: { Text: text, JSON: indentJson(text, INDENTED_LENGTH_MAX), Hex: hexDump(shown) } };
  }, [base64]);
  const { schemaId, json, truncated, problem } = useDecoded(base64, { header, isPartial: data.length === cutAtBytes });
  const decoded = useMemo(() => json && (indentJson(json, INDENTED_LENGTH_MAX) ?? json), [json]);
  if (base64 === null) return html`<h3>${name} ${NULL}</h3>`;
  const views = json ? { Decoded: decoded, Text: raw.Text, Hex: raw.Hex } : raw;
  const view = chosen ?? (json ? 'Decoded' : views.JSON ? 'JSON' : /[\0-\x08\ufffd]/.test(views.Text) ? 'Hex' : 'Text');
  // Unlike the views, a copy is not shortened. Data that has arrived incomplete cannot be copied.
  const isComplete = view === 'Decoded' ? !truncated : data.length !== cutAtBytes;
  const copy = () => view === 'Text' ? toText(base64) : view === 'Hex' ? hexDump(data) : views[view];
  return html`
    <section class="stack" aria-label=${name}>
      <div class="row">
        <h3 class="grow">${name} <span class="muted">${bytes(data.length)}</span></h3>
        ${schemaId > 0 && schemaLink(schemaId)}
        ${Object.keys(views).map(one => html`
          <button aria-pressed=${one === view} disabled=${views[one] === null}
            onClick=${() => choose(one)}>${one}<//>`)}
        <${CopyButton} key=${view} label="Copy" text=${copy} disabled=${!isComplete} />
      </div>
      ${problem && html`<p class="notice">Not decoded: ${problem}</p>`}
      <pre tabindex="0" class=${view === 'Hex' ? '' : 'wrap'}>${view === 'Hex' ? views.Hex : chunks(views[view])}</pre>
      ${(view === 'Decoded' ? truncated : data.length > SHOWN_BYTES_MAX) && html`
        <p class="muted">Only the first ${bytes(SHOWN_BYTES_MAX)} are shown.</p>`}
    </section>`;
}
