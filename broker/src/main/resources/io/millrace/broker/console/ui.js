// The components that all pages share. Values become text nodes, never markup.
import { h } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from './lib/hooks.js';
import htm from './lib/htm.js';
import { count, localTime, parsePairs, sentence, words, ZONE } from './format.js';

export const html = htm.bind(h);

const PAGE_ROWS = 50;
const COLLATOR = new Intl.Collator('en', { numeric: true });

/** Returns the address of a page. Empty parameters are omitted. */
export function href(segments, parameters = {}) {
  const search = `${new URLSearchParams(Object.entries(parameters).filter(([, value]) => (value ?? '') !== ''))}`;
  return `#/${segments.map(encodeURIComponent).join('/')}${search && '?'}${search}`;
}

export const go = (segments, parameters) => location.assign(href(segments, parameters));
export const link = (section, name) => html`<a href=${href([section, name])}>${name}</a>`;
export const partitionLink = ({ topic, partition }) =>
  html`<a href=${href(['topics', topic, 'partitions', partition])}>${topic}-${partition}</a>`;
export const traceLink = ({ topic, partition, offset }, text = `${topic}-${partition} @ ${offset}`) =>
  html`<a href=${href(['trace'], { topic, partition, offset })}>${text}</a>`;

const TONES = {
  good: /^(OK|HEALTHY|ACTIVE|PASSIVE|RUNNING|.*STABLE|STORED|DONE|COMPLETED|PASSED|ALLOW|COMMITTED|.*COMPLETE_COMMIT)$/,
  warning:
    /^(WARNING|DRAINING|PAUSED.*|PURGED|.*REBALANCING|RETRYING|BLOCKED|BEHIND|UNDER_REPLICATED|REBUILDING|RECOVERING)$/,
  bad: /^(CRITICAL|DOWN|FAILED|DENY|NO_LEADER|NO_RESPONSE|.*ABORT.*|.*DEAD_LETTER.*)$/,
  accent: /^(LEADER|LEASED|CONTROLLER|.*ONGOING)$/,
};

/** Shows a constant of the API in the colour of its meaning. */
export const badge = constant =>
  html`<span class="badge ${Object.keys(TONES).find(tone => TONES[tone].test(constant)) ?? ''}"
    >${words(constant)}</span>`;

/** A page. Each parent is a label followed by path segments. */
export function Page({ title, parents = [], actions, children }) {
  useEffect(() => { document.title = `${title} · Millrace`; }, [title]);
  return html`
    <header class="heading">
      <h1>
        ${parents.map(([label, ...path]) => html`<span><a href=${href(path)}>${label}</a> / </span>`)}${title}
      </h1>
      <div class="row">${actions}</div>
    </header>
    ${children}`;
}

export const Card = ({ title, actions, children }) => html`
  <section class="card" aria-label=${title}>
    ${title && html`<header class="heading"><h2>${title}</h2><div class="row">${actions}</div></header>`}
    ${children}
  </section>`;

export const Facts = ({ of }) => html`
  <dl class="facts">
    ${Object.entries(of).map(([name, value]) => html`<div><dt>${name}</dt><dd>${value ?? '–'}</dd></div>`)}
  </dl>`;

export const Tabs = ({ base, names, current }) => html`
  <nav class="tabs" aria-label="Sections">
    ${names.map(name => html`
      <a href=${href([...base, name])} aria-current=${name === current && 'page'}
        >${sentence(name.replace('-', ' '))}</a>`)}
  </nav>`;

export const Empty = ({ children }) => html`<p class="empty">${children}</p>`;
export const Loading = () => html`<p class="empty loading" role="status">Loading…</p>`;
export const Warnings = ({ of = [] }) => of.map(text => html`<p class="notice warning">${sentence(text)}</p>`);

export const Failure = ({ error, children }) => error && html`
  <div class="notice bad" role="alert">
    <strong>${words(error.reason ?? 'ERROR')}</strong>
    <p>${sentence(error.message)}</p>
    ${children}
  </div>`;

/** Shows a result of useLoad: its error, and render(data) once there is data. */
export const loaded = ({ data, error }, render) => html`
  <${Failure} error=${error}>${data && html`<p>The data below is out of date. Retrying…</p>`}<//>
  ${data ? render(data) : !error && html`<${Loading} />`}`;

/**
 * A table with sorting, pages and an optional search field. A column is [title, value(row), render(value, row)], where
 * the value is used to sort and search. A column without a title holds buttons, and the table then needs id(row), so
 * that the focus stays with its row. onShown gets the rows of the current page.
 */
export function Table({ rows, columns, id, empty, search, tools, onShown }) {
  const [text, setText] = useState('');
  const [order, setOrder] = useState();
  const [requestedPage, setPage] = useState(0);
  const matches = row =>
    columns.some(([title, value]) => title && `${value(row) ?? ''}`.toLowerCase().includes(text.toLowerCase()));
  const found = text ? rows.filter(matches) : [...rows];
  if (order) {
    const value = columns[order.index][1];
    found.sort((a, b) => order.sign * COLLATOR.compare(value(a) ?? '', value(b) ?? ''));
  }
  const pages = Math.ceil(found.length / PAGE_ROWS), page = Math.max(0, Math.min(requestedPage, pages - 1));
  const shown = found.slice(page * PAGE_ROWS, (page + 1) * PAGE_ROWS);
  onShown?.(shown);
  const classes = columns.map(([title, value]) =>
    !title ? 'buttons' : shown.some(row => typeof value(row) === 'number') ? 'number' : null);
  const signOf = index => order?.index === index ? order.sign : 0;
  return html`
    ${search && html`
      <div class="row">
        <input type="search" placeholder=${search} aria-label=${search} onInput=${e => setText(e.target.value)} />
        ${tools}
      </div>`}
    ${!found.length ? html`<${Empty}>${text ? 'Nothing matches the search.' : empty}<//>` : html`
      <div class="scroll"><table>
        <thead><tr>${columns.map(([title], index) => html`
          <th class=${classes[index]} aria-sort=${['descending', null, 'ascending'][signOf(index) + 1]}>
            ${title && html`
              <button type="button" onClick=${() => setOrder({ index, sign: -signOf(index) || 1 })}>${title}</button>`}
          </th>`)}
        </tr></thead>
        <tbody>${shown.map(row => html`
          <tr key=${id?.(row)}>${columns.map(([title, value, render = plain], index) => html`
            <td class=${classes[index]}>${title ? render(value(row), row) : value(row)}</td>`)}
          </tr>`)}
        </tbody>
      </table></div>`}
    ${pages > 1 && html`
      <div class="row end">
        <span class="muted">Page ${page + 1} of ${pages} · ${count(found.length)} rows</span>
        <button type="button" disabled=${page === 0} onClick=${() => setPage(page - 1)}>Previous</button>
        <button type="button" disabled=${page === pages - 1} onClick=${() => setPage(page + 1)}>Next</button>
      </div>`}`;
}

const plain = value => Array.isArray(value) ? value.join(', ') || '–' : (value ?? '') === '' ? '–' : value;

/** A form control. It is a list if it has options, as { value: label }, and a text area if it has rows. */
export function Field({ label, hint, options, initial, wide, ...props }) {
  const control = useRef();
  useLayoutEffect(() => { if (initial != null) control.current.value = initial; }, []);
  return html`
    <label class="field ${wide ? 'wide' : ''}">
      <span>${label}</span>
      <${options ? 'select' : props.rows ? 'textarea' : 'input'} ref=${control} aria-label=${label} autocomplete="off"
        spellcheck=${false} ...${props}>
        ${options && Object.entries(options).map(([value, text]) => html`<option value=${value}>${text}</option>`)}
      <//>
      ${hint && html`<small>${hint}</small>`}
    </label>`;
}

/** A field for a time in the browser's zone. Date.parse reads its value. */
export const TimeField = ({ name, initial }) => html`
  <${Field} label="Time (${ZONE})" name=${name} type="datetime-local" step="1" required
    initial=${initial && localTime(initial)} />`;

export const Check = ({ label, ...props }) =>
  html`<label class="row"><input type="checkbox" ...${props} />${label}<//>`;

/** Returns a submit handler that passes the form's values by name. */
export const submitting = handle => event => {
  event.preventDefault();
  handle(Object.fromEntries(new FormData(event.target)));
};

/** Reports the outcome of an action. A failure stays until the user dismisses it. */
const toast = (text, isFailure) => dispatchEvent(new CustomEvent('toast', { detail: { text, isFailure } }));

/** Copies text() to the clipboard. The button shows the outcome, because an open dialog would cover a toast. */
export function CopyButton({ label, text, disabled }) {
  const [outcome, setOutcome] = useState();
  const copy = () => writeClipboard(text()).then(() => setOutcome('Copied'), () => setOutcome('Copy failed'));
  return html`
    <button type="button" disabled=${disabled} onClick=${copy} onBlur=${() => setOutcome()} aria-live="polite"
      >${outcome ?? label}</button>`;
}

async function writeClipboard(text) {
  if (navigator.clipboard) return navigator.clipboard.writeText(text);
  // A page from another machine has no clipboard API without HTTPS.
  function supply(event) {
    event.clipboardData.setData('text/plain', text);
    event.preventDefault();
  }
  document.addEventListener('copy', supply);
  const isCopied = document.execCommand('copy');
  document.removeEventListener('copy', supply);
  if (!isCopied) throw new Error('The browser refused to copy.');
}

/** Opens a dialog. It belongs to the page, so it keeps its error even if a reload removes the row that opened it. */
export const openDialog = (title, content) => dispatchEvent(new CustomEvent('dialog', { detail: { title, content } }));

export function useEvent(target, name, listener) {
  useLayoutEffect(() => {
    target.addEventListener(name, listener);
    return () => target.removeEventListener(name, listener);
  }, []);
}

/** The place where a page shows its open dialog. */
export function DialogHost() {
  const [event, setEvent] = useState();
  useEvent(window, 'dialog', setEvent);
  const close = () => setEvent(current => current === event ? undefined : current);
  return event && html`<${Dialog} key=${event.timeStamp} ...${event.detail} onClose=${close} />`;
}

function Dialog({ title, content, onClose }) {
  const dialog = useRef();
  useLayoutEffect(() => dialog.current.showModal(), []);
  return html`<dialog ref=${dialog} aria-label=${title} onClose=${onClose}><h2>${title}</h2>${content}</dialog>`;
}

export const CloseButton = ({ children }) =>
  html`<button type="button" onClick=${event => event.target.closest('dialog').close()}>${children}</button>`;

/**
 * A button that asks for confirmation, with its children as the form, and then calls run(values, plan). If run returns
 * a string, that is the success message. With preview(values), which returns { view, plan }, the user must first see
 * that view for the same values.
 */
export function Action({ label, title = label, danger, primary, ...form }) {
  const open = () => openDialog(title, html`<${ActionForm} ...${{ label, title, danger, ...form }} />`);
  return html`<button class=${danger ? 'danger' : primary && 'primary'} onClick=${open}>${label}</button>`;
}

function ActionForm({ label, title, danger, run, preview, children }) {
  const form = useRef();
  const [{ busy, error, previewed }, setState] = useState({});
  const needsPreview = preview && !previewed;
  async function submit(values) {
    setState({ busy: true, previewed });
    try {
      if (needsPreview) return setState({ previewed: await preview(values) });
      const result = await run(values, previewed?.plan);
      toast(typeof result === 'string' ? result : `Done: ${title}`);
      form.current?.closest('dialog').close();
    } catch (error) {
      // Without a form, the user has closed the dialog meanwhile.
      if (form.current) setState({ error });
      else if (!needsPreview) toast(`Failed: ${title}. ${sentence(error.message)}`, true);
    }
  }
  return html`
    <form ref=${form} onSubmit=${submitting(submit)} onInput=${() => setState({})}>
      <fieldset disabled=${busy}>${children}</fieldset>
      ${previewed?.view}
      <${Failure} error=${error} />
      <div class="row end">
        <${CloseButton}>Close<//>
        <button key=${needsPreview} class="primary ${danger && !needsPreview ? 'danger' : ''}" disabled=${busy}
          onClick=${event => event.detail > 1 && event.preventDefault() /* a double click must not skip the plan */}>
          ${busy ? 'Working…' : needsPreview ? 'Preview' : label}
        </button>
      </div>
    </form>`;
}

/** Shows and edits settings. save(changed, removedNames) gets only what the user has edited. */
export function Settings({ of, save, table }) {
  // A filter can have line breaks, which would read as further settings.
  const text = Object.entries(of).map(pair => pair.join('=').replace(/[\r\n]+/g, ' ')).join('\n');
  function run(values) {
    const [before, after] = [values.before, values.after].map(lines => new Map(parsePairs(lines)));
    return save(
      Object.fromEntries([...after].filter(([name, value]) => before.get(name) !== value)),
      [...before.keys()].filter(name => !after.has(name)));
  }
  const edit = html`
    <${Action} label="Edit settings" run=${run}>
      <${Field} label="Settings" name="after" rows="12" initial=${text}
        hint="One name=value per line. Remove a line to restore the default." />
      <div hidden><${Field} name="before" rows="1" initial=${text} /></div>
    <//>`;
  return html`
    <${Card} title="Settings" actions=${edit}>
      ${table ?? html`
        <${Table} rows=${Object.entries(of)} empty="All settings have their defaults."
          columns=${[['Name', ([name]) => name], ['Value', ([, value]) => value]]} />`}
    <//>`;
}
