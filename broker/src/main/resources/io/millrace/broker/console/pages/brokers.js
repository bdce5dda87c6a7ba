import { useState } from '../lib/hooks.js';
import { change, get, useLoad } from '../api.js';
import { bytes, count, plural, sum, words } from '../format.js';
import {
  Action, badge, Card, Check, Facts, Field, href, html, link, loaded, Page, Table, Tabs, Warnings,
} from '../ui.js';

const TABS = ['disk', 'settings'];
const DISK_WARNINGS = {
  LOW: 'The free space is below the reserve, so the leaders on this broker reject new messages.',
  EXHAUSTED: 'The free space is below half of the reserve, so this broker stores no new messages.',
  FULL: 'The disk is full.',
};

export function Brokers({ path: [id, tab = 'disk'], status }) {
  return html`
    <${Page} title=${id ? `Broker ${id}` : 'Brokers'} parents=${id ? [['Brokers', 'brokers']] : []}>
      ${loaded(status, cluster => id
        ? html`<${Broker} ...${{ id, tab }} broker=${rowsOf(cluster).find(one => one.id === +id)} />`
        : html`<${BrokerList} brokers=${rowsOf(cluster)} />`)}
    <//>`;
}

const rowsOf = ({ brokers, reports, controllerId }) => brokers.map(broker => ({
  ...broker,
  state: broker.alive ? broker.state : 'DOWN',
  isController: broker.alive && broker.id === controllerId,
  leaders: reports.find(report => report.health.brokerId === broker.id)?.health.statistics.leaders,
}));

const badges = broker => html`${badge(broker.state)} ${broker.isController && badge('CONTROLLER')}`;

/** A size is negative until the broker has measured it. */
const known = size => size >= 0 ? size : undefined;
const usedPercent = disk =>
  disk?.totalBytes > 0 && disk.freeBytes >= 0 ? Math.round(100 * (1 - disk.freeBytes / disk.totalBytes)) : undefined;
const usage = percent => percent === undefined ? '–' : html`
  <meter max="100" high="85" value=${percent} aria-label="Disk used" /> ${percent} %`;

function BrokerList({ brokers }) {
  const ids = brokers.filter(broker => broker.alive).map(broker => broker.id);
  const diskOf = async id => [id, await get('brokers', id, 'disk').catch(() => null)];
  const disks = useLoad(async () => Object.fromEntries(await Promise.all(ids.map(diskOf))), [ids], 5000).data ?? {};
  return html`
    <${Card}>
      <${Table} rows=${brokers} columns=${[
        ['Broker', one => `Broker ${one.id}`, (name, one) => html`<a href=${href(['brokers', one.id])}>${name}</a>`],
        ['State', one => one.state, (_, one) => badges(one)],
        ['Address', one => one.client],
        ['Rack', one => one.rack],
        ['Leaders', one => one.leaders, count],
        ['Replicas', one => one.replicas, count],
        ['Disk used', one => usedPercent(disks[one.id]), usage],
        ['Free space', one => known(disks[one.id]?.freeBytes), bytes],
      ]} />
    <//>`;
}

const Broker = ({ id, tab, broker }) => html`
  ${broker && html`
    <${Facts} of=${{
      State: badges(broker),
      Address: broker.client,
      Rack: broker.rack,
      Leaders: count(broker.leaders),
      Replicas: count(broker.replicas),
    }} />`}
  <${Tabs} base=${['brokers', id]} names=${TABS} current=${tab} />
  <${tab === 'settings' ? BrokerSettings : Disk} id=${id} />`;

function Disk({ id }) {
  const state = useLoad(() => get('brokers', id, 'disk'), [], 5000);
  return loaded(state, disk => html`
    <${Card} title="Data directory">
      <code>${disk.directory}</code>
      <${Warnings} of=${[DISK_WARNINGS[disk.space] ?? []].flat()} />
      <${Facts} of=${{
        'Disk used': usage(usedPercent(disk)),
        'Disk size': bytes(known(disk.totalBytes)),
        'Free space': bytes(known(disk.freeBytes)),
        'Reserve': bytes(disk.reserveBytes),
      }} />
    <//>
    <${StoredTopics} id=${id} />`);
}

function StoredTopics({ id }) {
  const state = useLoad(() => get('brokers', id, 'topics'), [], 10_000);
  return html`
    <${Card} title="Size by topic">${loaded(state, ({ topics, unresponsiveReplicas }) => html`
      ${unresponsiveReplicas > 0 && html`
        <p class="notice warning">The sizes lack ${plural(unresponsiveReplicas, 'replica')} that did not report.</p>`}
      <${Table} rows=${topics} search="Search topics" empty="This broker has no replicas that you can see."
        tools=${html`<span class="muted">${bytes(sum(topics, one => one.sizeBytes))} in total</span>`} columns=${[
          ['Topic', one => one.topic, name => link('topics', name)],
          ['Replicas', one => one.replicas, count],
          ['Leaders', one => one.leaders, count],
          ['Size', one => one.sizeBytes, bytes],
        ]} />`)}
    <//>`;
}

function BrokerSettings({ id }) {
  const state = useLoad(() => get('brokers', id, 'configuration'), [], 5000);
  const [withDefaults, setWithDefaults] = useState(true);
  return html`
    <${Card} title="Settings">${loaded(state, ({ settings }) => html`
      <${Table} rows=${settings.filter(one => withDefaults || one.origin !== 'DEFAULT')} id=${one => one.key}
        search="Search settings" empty="All settings have their defaults."
        tools=${html`<${Check} label="Hide defaults" onChange=${event => setWithDefaults(!event.target.checked)} />`}
        columns=${[
          ['Name', one => one.key],
          ['Value', one => one.value, text => html`<code class="value">${text}</code>`],
          ['Source', one => words(one.origin), source],
          ['', one => one.live && html`<${Override} brokerId=${+id} setting=${one} />`],
        ]} />`)}
    <//>`;
}

const source = (text, { origin, location }) => html`
  <span class="badge ${origin === 'DEFAULT' ? '' : 'accent'}" title=${location}
    >${origin === 'DYNAMIC' ? `${text}, for ${location}` : text}</span>`;

/** Sets or removes the override of a setting that can change without a restart. */
function Override({ brokerId, setting: { key, value, origin, location } }) {
  const alter = (scope, request) =>
    change('alter-broker-config', { brokerId: scope === 'all' ? undefined : brokerId, ...request });
  const current = location === 'all brokers' ? 'all' : 'one';
  return html`
    ${origin === 'DYNAMIC' && html`
      <${Action} label="Reset" title="Reset ${key}" run=${() => alter(current, { resetSettings: [key] })}>
        <p>This removes the override for ${location}.</p>
      <//>`}
    <${Action} label="Edit" title="Edit ${key}" run=${form => alter(form.scope, { settings: { [key]: form.value } })}>
      <${Field} label="Value" name="value" initial=${value} required />
      <${Field} label="Apply to" name="scope" options=${{ all: 'All brokers', one: `Broker ${brokerId}` }}
        initial=${current} hint="An override for one broker takes precedence over one for all brokers." />
    <//>`;
}
