// The views of a record. Its content is untrusted, and can be binary or very large.
import { useMemo, useState } from './lib/hooks.js';
import { bytes, hexDump, indentJson, toBytes, toText } from './format.js';
import { html, Table } from './ui.js';

const SHOWN_BYTES_MAX = 128 * 1024;
const INDENTED_LENGTH_MAX = 4 * SHOWN_BYTES_MAX;
const HEADER_LENGTH_MAX = 1000;
const NULL = html`<i class="muted">null</i>`;

/** Shows the start of a key or value on one line. */
export const excerpt = base64 =>
  base64 === null ? NULL : html`<code class="excerpt">${toText(base64.slice(0, 240))}<//>`;

const shortened = text => text.length > HEADER_LENGTH_MAX ? `${text.slice(0, HEADER_LENGTH_MAX)}…` : text;

/** Splits text into boxes, at line ends if possible. A long run of accents or mixed directions would freeze the tab. */
const chunks = text => text.match(/.{1,1000}(\n|$)|.{1,1000}/gsu)?.map(part => html`<span class="chunk">${part}<//>`);

export const RecordView = ({ record }) => html`
  <${Payload} name="Key" base64=${record.key} />
  <${Payload} name="Value" base64=${record.value} />
  <${Table} rows=${record.headers} empty="No headers." columns=${[
    ['Header', header => shortened(header.key)],
    ['Value', header => header.value, value => value === null ? NULL : html`
      <code>${shortened(toText(value.slice(0, 8 * HEADER_LENGTH_MAX)))}</code>`],
  ]} />`;

function Payload({ name, base64 }) {
  const [chosen, choose] = useState();
  const { data, views } = useMemo(() => {
    const data = toBytes(base64 ?? ''), shown = data.subarray(0, SHOWN_BYTES_MAX);
    const text = new TextDecoder().decode(shown, { stream: shown.length < data.length });
    const json = indentJson(text);
    const indented = json?.length <= INDENTED_LENGTH_MAX ? json : null;
    return { data, views: { Text: text, JSON: indented, Hex: hexDump(shown) } };
  }, [base64]);
  if (base64 === null) return html`<h3>${name} ${NULL}</h3>`;
  const view = chosen ?? (views.JSON ? 'JSON' : /[\0-\x08\ufffd]/.test(views.Text) ? 'Hex' : 'Text');
  return html`
    <section class="stack" aria-label=${name}>
      <div class="row">
        <h3 class="grow">${name} <span class="muted">${bytes(data.length)}</span></h3>
        ${Object.keys(views).map(one => html`
          <button aria-pressed=${one === view} disabled=${views[one] === null}
            onClick=${() => choose(one)}>${one}<//>`)}
      </div>
      <pre tabindex="0" class=${view === 'Hex' ? '' : 'wrap'}>${view === 'Hex' ? views.Hex : chunks(views[view])}</pre>
      ${data.length > SHOWN_BYTES_MAX && html`<p class="muted">Only the first ${bytes(SHOWN_BYTES_MAX)} are shown.</p>`}
    </section>`;
}
