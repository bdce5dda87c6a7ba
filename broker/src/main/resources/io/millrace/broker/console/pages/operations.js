import { change, get, query, useLoad } from '../api.js';
import { count, plural, sentence, words } from '../format.js';
import { Action, badge, Card, html, loaded, Page, Table, Warnings } from '../ui.js';

/** These fit both a planned move and a reassignment in progress. */
const MOVE_COLUMNS = [
  ['Partition', move => `${move.topic}-${move.partition}`],
  ['From', move => move.from ?? move.replicas],
  ['To', move => move.to ?? move.target],
];

export function Operations({ status }) {
  const state = useLoad(() => get('controller'));
  const actions = html`
    <${Planned} label="Rebalance leaders" action="rebalance-leaders">
      This transfers leaderships to even out the load. It copies no data.
    <//>
    <${Planned} label="Rebalance replicas" action="rebalance-replicas">
      This copies replicas between brokers to even out their load and size.
    <//>`;
  return html`
    <${Page} title="Operations" actions=${actions}>
      <${Card} title="Brokers">${loaded(status, ({ brokers }) => html`
        <${Table} rows=${brokers} id=${broker => broker.id} columns=${[
          ['Broker', broker => `Broker ${broker.id}`],
          ['State', broker => broker.alive ? broker.state : 'DOWN', badge],
          ['Address', broker => broker.client],
          ['Rack', broker => broker.rack],
          ['Replicas', broker => broker.replicas, count],
          ['', drainButton],
        ]} />`)}
      <//>
      <${Card} title="Reassignments">${loaded(state, ({ inProgress, controller }) => html`
        ${controller.leaderBalance && html`<p class="muted">Leader balance: ${controller.leaderBalance}</p>`}
        ${controller.replicaBalance && html`<p class="muted">Replica balance: ${controller.replicaBalance}</p>`}
        ${inProgress.count > 0 && html`<p>${count(inProgress.count)} in progress.</p>`}
        <${Table} rows=${inProgress.moves} empty="No reassignment is in progress." columns=${[
          ...MOVE_COLUMNS, ['Cause', move => words(move.cause)], ['Blocked by', move => move.blockedReason],
        ]} />`)}
      <//>
    <//>`;
}

const drainButton = ({ id: brokerId, state }) => state === 'DRAINING'
  ? html`
    <${Action} label="Undrain" title="Undrain broker ${brokerId}" run=${() => change('undrain-broker', { brokerId })}>
      <p>The broker can receive replicas again.</p>
    <//>`
  : html`
    <${Planned} label="Drain" title="Drain broker ${brokerId}" danger action="drain-broker" request=${{ brokerId }}>
      This reassigns all replicas of the broker, so that you can remove it.
    <//>`;

/** An action that shows the plan of its dry run first. */
function Planned({ action, request = {}, children, ...button }) {
  async function preview() {
    const { moves, warnings } = await query(action, { ...request, dryRun: true });
    const view = html`
      <h3>Plan: ${plural(moves.length, 'change')}</h3>
      <${Warnings} of=${warnings} />
      <${Table} rows=${moves} empty="Nothing needs to move."
        columns=${[...MOVE_COLUMNS, ['Reason', move => sentence(move.reason)]]} />
      <p class="muted">The controller plans again when you confirm, so the result can differ.</p>`;
    return { view };
  }
  return html`<${Action} ...${button} preview=${preview} run=${() => change(action, request)}><p>${children}</p><//>`;
}
