import { change, get, useLoad } from '../api.js';
import { bytes, count } from '../format.js';
import { Action, badge, Card, Facts, href, html, loaded, Page, Table, Warnings } from '../ui.js';

export function Partition({ topic, partition }) {
  const state = useLoad(() => get('topics', topic, 'partitions', partition), [], 2000);
  const transfer = brokerId => html`
    <${Action} label="Make leader" title="Make broker ${brokerId} the leader"
      run=${() => change('transfer-leader', { topic, partition: +partition, brokerId })}>
      <p>Writes pause briefly. The controller may move the leadership again to balance the load.</p>
    <//>`;
  return html`
    <${Page} title="Partition ${partition}" parents=${[['Topics', 'topics'], [topic, 'topics', topic, 'partitions']]}
      actions=${html`<a href=${href(['topics', topic, 'messages'], { partition })}>Browse messages</a>`}>
      ${loaded(state, data => {
        const replicas = [...Object.keys(data.replicas).map(Number), ...data.unresponsiveBrokers]
          .sort((a, b) => a - b)
          .map(id => ({ ...data.replicas[id], id, peer: data.peers.find(peer => peer.brokerId === id) }));
        const problems = replicas.filter(one => one.problem ?? one.corruption);
        return html`
          <${Warnings} of=${problems.map(one => `Broker ${one.id}: ${one.problem ?? one.corruption}`)} />
          <${Facts} of=${{
            'Leader': data.leader === null ? badge('NO_LEADER') : `Broker ${data.leader}`,
            'Term': data.term,
            'Commit index': data.commitIndex,
            'Start offset': data.logStartOffset,
            'High watermark': data.highWatermark,
            'Records per entry': data.batching?.recordsPerProposal.toFixed(1),
          }} />
          <${Card} title="Raft state">
            <${Table} rows=${replicas} id=${one => one.id} columns=${[
              ['Replica', one => `Broker ${one.id}`],
              ['State', one => one.state ?? 'NO_RESPONSE', badge],
              ['Role', one => one.peer?.voter === false ? 'LEARNER' : one.role ?? 'UNKNOWN', badge],
              ['Term', one => one.term],
              ['Last index', one => one.lastIndex],
              ['Flushed', one => one.durableIndex],
              ['Committed', one => one.commitIndex],
              ['Lag', one => one.peer?.lagEntries, count],
              ['Size', one => one.sizeBytes, bytes],
              ['', one => one.role === 'FOLLOWER' && transfer(one.id)],
            ]} />
          <//>`;
      })}
    <//>`;
}
