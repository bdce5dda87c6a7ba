import { useMemo } from '../lib/hooks.js';
import { diffArrays } from '../lib/diff.js';
import { query, useLoad } from '../api.js';
import { indentJson, plural, words } from '../format.js';
import { chunks, schemaLink } from '../record.js';
import { badge, Card, Empty, Facts, Field, go, href, html, link, loaded, Page, Table, Warnings } from '../ui.js';

const TYPES = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON Schema' };
const PAGES_MAX = 100;
const RELOAD_MILLIS = 10_000;
const COMPARED_LINES_MAX = 20_000;
const CHANGED_LINES_MAX = 1000;
const CONTEXT_LINES = 5;
const INDENTED_LENGTH_MAX = 2 * 1024 * 1024;

const versionLink = ({ subject, version }, text) =>
  html`<a href=${href(['schemas', subject], { version })}>${text}</a>`;
const pretty = ({ text }) => indentJson(text, INDENTED_LENGTH_MAX) ?? text;
const useVersion = (subject, version) =>
  useLoad(() => query('get-subject-version', { subject, version, includeDeleted: true }), [version], 0);

export function Schemas({ path: [subject], parameters: { id, version, base } }) {
  if (subject) return html`<${Subject} ...${{ subject, version, base }} />`;
  return id ? html`<${Schema} key=${id} id=${id} />` : html`<${Subjects} />`;
}

const useVersions = selection => useLoad(async () => {
  let versions = [], pageToken = '', pages = 0;
  do {
    const page = await query('list-subject-versions', { ...selection, pageToken });
    versions = versions.concat(page.versions);
    pageToken = page.nextPageToken;
  } while (pageToken && ++pages < PAGES_MAX);
  return { versions, warnings: pageToken ? ['This list is incomplete. Use: millrace schema list'] : [] };
}, [], RELOAD_MILLIS);

const Subjects = () => html`
  <${Page} title="Schemas"><${Card}>${loaded(useVersions({ latestOnly: true }), ({ versions, warnings }) => html`
    <${Warnings} of=${warnings} />
    <${Table} rows=${versions} search="Search subjects" columns=${[
      ['Subject', one => one.subject, name => link('schemas', name)],
      ['Format', one => TYPES[one.schema.type]],
      ['Latest version', one => one.version],
      ['Id', one => one.id, schemaLink],
    ]} empty="There are no subjects that you can see. Create one with: millrace schema register" />`)}
  <//><//>`;

const Versions = ({ versions, warnings }) => html`
  <${Card} title="Versions">
    <${Warnings} of=${warnings} />
    <${Table} rows=${versions.toReversed()} empty="There are no versions that you can see." columns=${[
      ['Version', one => `Version ${one.version}`, (text, one) => versionLink(one, text)],
      ['Subject', one => one.subject],
      ['State', one => one.deleted ? 'DELETED' : 'ACTIVE', badge],
      ['Id', one => one.id, schemaLink],
    ]} />
  <//>`;

function Schema({ id }) {
  const list = useVersions({ id, includeDeleted: true });
  return html`
    <${Page} title="Schema ${id}" parents=${[['Schemas', 'schemas']]}>
      ${loaded(useLoad(() => query('get-schema', { id }), [], 0), ({ schema }) => html`
        <${Definition} schema=${schema.definition} />
        ${loaded(list, data => html`<${Versions} ...${data} />`)}`)}
    <//>`;
}

function Subject({ subject, version, base }) {
  const config = useLoad(() => query('get-schema-config', { subject }), [], RELOAD_MILLIS);
  return html`
    <${Page} title=${subject} parents=${[['Schemas', 'schemas']]}>
      ${loaded(useVersions({ subject, includeDeleted: true }), list => {
        const shown = +(version ?? (list.versions.findLast(one => !one.deleted) ?? list.versions.at(-1))?.version);
        const others = list.versions.map(one => one.version).filter(one => one !== shown);
        return html`
          ${shown > 0 && html`<${Version} ...${{ subject, others, config }} version=${shown}
            base=${base ?? others.findLast(one => one < shown) ?? others[0]} />`}
          <${Versions} ...${list} />`;
      })}
    <//>`;
}

function Version({ subject, version, base, others, config }) {
  const choice = html`
    <${Field} key=${base} label="Compare with" initial=${base}
      options=${Object.fromEntries(others.map(one => [one, `Version ${one}`]))}
      onChange=${event => go(['schemas', subject], { version, base: event.target.value })} />`;
  const setting = name => config.data ? words(config.data.effective[name]) : config.error && badge(config.error.reason);
  return loaded(useVersion(subject, version), ({ id, schema, deleted, referencedBy }) => html`
    <${Facts} of=${{
      Version: html`${version} ${deleted && badge('DELETED')}`,
      Id: schemaLink(id),
      Compatibility: setting('compatibility'),
      Mode: setting('mode'),
    }} />
    <${Definition} schema=${schema} />
    ${referencedBy.length > 0 && html`
      <${Card} title="Referenced by"><p class="row">${referencedBy.map(schemaLink)}</p><//>`}
    ${base && html`
      <${Card} title="Changes from version ${Math.min(base, version)} to ${Math.max(base, version)}" actions=${choice}>
        <${Comparison} ...${{ subject, version, base, schema }} />
      <//>`}`);
}

const Definition = ({ schema }) => html`
  <${Card} title=${TYPES[schema.type]}>
    <pre tabindex="0" class="wrap">${useMemo(() => chunks(pretty(schema)), [schema])}</pre>
    ${schema.references.length > 0 && html`<${Table} rows=${schema.references} columns=${[
      ['Reference', one => one.name],
      ['Target', one => `${one.subject}, version ${one.version}`, (text, one) => versionLink(one, text)],
    ]} />`}
  <//>`;

function Comparison({ subject, version, base, schema }) {
  const other = useVersion(subject, base), pair = [other.data?.schema, schema];
  const view = useMemo(() => other.data && differences(...base < version ? pair : pair.toReversed()), pair);
  return loaded(other, () => view);
}

/** Two versions can differ only in their references, so these count as lines. */
const linesOf = schema => schema.references.map(one => `// ${one.name}: ${one.subject}, version ${one.version}`)
  .concat(pretty(schema).trimEnd().split('\n'));

/**
 * Compares two lists of lines, or returns null if that could freeze the page. jsdiff 4 has no maxEditLength option, so
 * the comparator ends the search: finding n changes takes at most about n² / 2 comparisons of unequal lines.
 */
function boundedDiff(before, after) {
  if (Math.max(before.length, after.length) > COMPARED_LINES_MAX) return null;
  if (Math.abs(before.length - after.length) > CHANGED_LINES_MAX) return null;
  let mismatches = 0;
  function comparator(left, right) {
    if (left !== right && ++mismatches > CHANGED_LINES_MAX ** 2 / 2) throw new RangeError('too many changes');
    return left === right;
  }
  try {
    return diffArrays(before, after, { comparator });
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}

function differences(older, newer) {
  const parts = boundedDiff(linesOf(older), linesOf(newer));
  if (!parts) {
    return html`<${Empty}>These versions are too long or too different. Compare the output of: millrace schema get<//>`;
  }
  return html`<pre tabindex="0" class="wrap diff">${parts.map(({ added, removed, value }) => {
    const [tag, sign] = added ? ['ins', '+'] : removed ? ['del', '-'] : ['span', ' '];
    const hidden = added || removed ? 0 : value.length - 2 * CONTEXT_LINES;
    const lines = hidden > 1 ? value.toSpliced(CONTEXT_LINES, hidden, `… ${plural(hidden, 'unchanged line')}`) : value;
    return html`<${tag}>${chunks(lines.map(line => `${sign} ${line}`).join('\n'))}<//>`;
  })}</pre>`;
}
