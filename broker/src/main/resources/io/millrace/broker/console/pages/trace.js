import { useState } from '../lib/hooks.js';
import { query, useLoad } from '../api.js';
import { inBase64, sentence, time } from '../format.js';
import { RecordView } from '../record.js';
import {
  badge, Card, Empty, Facts, Field, go, href, html, link, loaded, Page, partitionLink, submitting, Table, traceLink,
  Warnings,
} from '../ui.js';

/** The limit on the key and the value in a trace. */
const PART_BYTES_MAX = 16 * 1024;

const browserLink = ({ topic, partition, offset: at }) =>
  html`<a href=${href(['topics', topic, 'messages'], { from: 'offset', at, partition })}>Browse from here</a>`;

export const Trace = ({ parameters }) => html`
  <${Page} title="Where is my message?"><${Search} key=${JSON.stringify(parameters)} parameters=${parameters} /><//>`;

function Search({ parameters: { topic, partition, offset, key } }) {
  const [byKey, setByKey] = useState(key !== undefined);
  const [version, setVersion] = useState(0);
  function submit(values) {
    const before = location.hash;
    go(['trace'], values);
    if (location.hash === before) setVersion(version + 1);
  }
  const request = { topic, partition: partition && +partition, offset: offset && +offset, key };
  return html`
    <${Card}>
      <form class="row query" onSubmit=${submitting(submit)}>
        <${Field} label="Topic" name="topic" initial=${topic} wide required />
        <${Field} label="Find by" options=${{ offset: 'Offset', key: 'Key' }} initial=${byKey ? 'key' : 'offset'}
          onChange=${event => setByKey(event.target.value === 'key')} />
        <${Field} label="Partition" name="partition" type="number" min="0" initial=${partition} required=${!byKey}
          placeholder=${byKey ? 'By key' : ''} />
        ${byKey && html`<${Field} label="Key" name="key" initial=${key} wide required />`}
        ${!byKey && html`<${Field} label="Offset" name="offset" type="number" min="0" initial=${offset} required />`}
        <button class="primary">Trace</button>
      </form>
    <//>
    ${topic ? html`<${Result} key=${version} request=${request} />` : html`
      <${Empty}>Enter a message's position or key to see which replicas hold it, and its state in each group.<//>`}`;
}

function Result({ request }) {
  const result = useLoad(() => query('trace-message', request), [], 0);
  return loaded(result, trace => trace.status !== 'FOUND' ? html`<${Warnings} of=${[trace.summary]} />` : html`
    <${Warnings} of=${trace.warnings} />
    <${Facts} of=${{
      'Partition': partitionLink(trace),
      'Offset': trace.offset,
      'Timestamp': time(trace.record.timestampMillis),
      'Raft term': trace.term,
      'Transaction': badge(trace.transaction),
    }} />
    <${Card} title="Replicas">
      <div class="row">${trace.replicas.map(({ brokerId, leader, state }) => html`
        <span class="row grow">Broker ${brokerId}${badge(state)}${leader && badge('LEADER')}</span>`)}
      </div>
    <//>
    <${Card} title="Consumer groups">
      <${Table} rows=${trace.consumerGroups}
        empty="No consumer group that you can see reads this partition." columns=${[
        ['Group', one => one.group, name => link('groups', name)],
        ['State', one => one.passed ? 'PASSED' : 'NOT_PASSED', badge],
        ['Details', one => sentence(one.summary)],
      ]} />
    <//>
    <${Card} title="Queues">
      <${Table} rows=${trace.shareGroups} empty="No share group that you can see reads this topic." columns=${[
        ['Share group', one => one.group, name => link('queues', name)],
        ['State', one => one.state, badge],
        ['Details', one => sentence(one.summary)],
        ['See also', one => one.blockedBy ?? one.deadLetter, position => position && traceLink(position)],
      ]} />
    <//>
    <${Card} title=${trace.recordTruncated ? 'Message (truncated)' : 'Message'} actions=${browserLink(trace)}>
      <${RecordView} record=${inBase64(trace.record)} cutAtBytes=${trace.recordTruncated && PART_BYTES_MAX} />
    <//>`);
}
