import { useState } from '../lib/hooks.js';
import { get, useLoad } from '../api.js';
import { count, plural, sentence, time } from '../format.js';
import { badge, Card, Check, Empty, href, html, loaded, Page, Table, Warnings } from '../ui.js';

const DRAWN_MAX = 120;

export const isInternal = topic =>
  /^__(metadata|groups|transactions|shares|routes|schemas|scheduler(_payloads)?)$/.test(topic.name);

export function Topology({ status }) {
  const topics = useLoad(() => get('topics'), [], 1500);
  const moves = useLoad(() => get('reassignments'), [], 1500).data?.reassignments ?? [];
  const targets = new Map(moves.map(move => [`${move.topic}-${move.partition}`, move.target]));
  const controller = useLoad(() => get('controller'));
  const [text, setText] = useState('');
  const [internal, setInternal] = useState(false);
  return html`
    <${Page} title="Topology">
      <div class="row">
        <input type="search" placeholder="Search topics" aria-label="Search topics"
          onInput=${event => setText(event.target.value)} />
        <${Check} label="Internal topics" onChange=${event => setInternal(event.target.checked)} />
        <span class="row end grow">
          <span class="replica leader">Leader</span><span class="replica">Follower</span>
          <span class="replica joining">Joining</span><span class="replica offline">No leader</span>
        </span>
      </div>
      ${loaded(status, ({ brokers, controllerId, problems }) => loaded(topics, data => {
        const shown = data.topics.filter(topic => topic.name.includes(text) && (internal || !isInternal(topic)));
        const replicas = Map.groupBy(shown.flatMap(topic => replicasOf(topic, targets)), replica => replica.broker);
        const links = problems.find(({ name }) => name === 'LINK_DOWN')?.affected ?? [];
        return html`
          <${Warnings} of=${links.map(({ subject, detail }) => `The ${subject} is down: ${detail}.`)} />
          <div class="racks">${[...Map.groupBy(brokers, broker => broker.rack)].map(([rack, members]) => html`
            <section class="rack">
              <h2 class="muted">${rack ? `Rack ${rack}` : 'No rack'}</h2>
              <div class="brokers">${members.map(broker => html`
                <${Broker} ...${broker} isController=${broker.id === controllerId}
                  replicas=${replicas.get(broker.id) ?? []} />`)}
              </div>
            </section>`)}
          </div>`;
      }))}
      <${Card} title="Controller decisions">${loaded(controller, data => html`
        <${Table} rows=${data.controller.decisions} columns=${[
          ['Time', decision => time(decision.at)],
          ['Decision', decision => sentence(decision.request)],
          ['Outcome', decision => sentence(decision.outcome)],
        ]} empty="No decisions to show. Viewing them needs the right ALTER on the cluster." />`)}
      <//>
    <//>`;
}

const replicasOf = (topic, targets) => topic.partitions.flatMap(({ partition, replicas, leader }) =>
  [...new Set([...replicas, ...targets.get(`${topic.name}-${partition}`) ?? []])].map(broker => {
    const asFollower = replicas.includes(broker) ? 'follower' : 'joining';
    const role = leader === null ? 'offline' : leader === broker ? 'leader' : asFollower;
    return { topic: topic.name, partition, broker, role };
  }));

function Broker({ id, client, alive, state, isController, replicas }) {
  const isOffline = replica => replica.role === 'offline';
  const drawn = replicas.length > DRAWN_MAX
    ? replicas.toSorted((a, b) => isOffline(b) - isOffline(a)).slice(0, DRAWN_MAX)
    : replicas;
  const leaders = replicas.filter(replica => replica.role === 'leader').length;
  return html`
    <${Card} title="Broker ${id}"
      actions=${[alive && isController && badge('CONTROLLER'), badge(alive ? state : 'DOWN')]}>
      <p class="muted">${client} · ${plural(leaders, 'leader')} · ${plural(replicas.length, 'replica')}</p>
      ${!replicas.length && html`<${Empty}>No replicas of the selected topics.<//>`}
      <div class="placement ${alive ? '' : 'down'}">
        ${[...Map.groupBy(drawn, replica => replica.topic)].map(([topic, own]) => html`
          <span title=${topic}>${topic}</span>
          <div>${own.map(({ partition, role }) => html`
            <a class="replica ${role}" href=${href(['topics', topic, 'partitions', partition])}
              aria-label="${topic}-${partition}, ${role}">${partition}</a>`)}
          </div>`)}
      </div>
      ${drawn !== replicas
      && html`<p class="muted">${count(replicas.length - DRAWN_MAX)} more. Search for a topic.</p>`}
    <//>`;
}
