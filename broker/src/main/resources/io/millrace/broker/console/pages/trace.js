import { useState } from '../lib/hooks.js';
import { query, useLoad } from '../api.js';
import { inBase64, summaryText, time } from '../format.js';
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

const SELECTORS = { offset: 'Offset', key: 'Key', messageId: 'Message id' };
const PARTITION_DEFAULTS = { key: 'By key', messageId: 'All' };

function Search({ parameters }) {
  const { topic, partition, offset, key, messageId } = parameters;
  const searched = Object.keys(SELECTORS).find(name => name in parameters) ?? 'offset';
  const [selector, setSelector] = useState(searched);
  const [version, setVersion] = useState(0);
  function submit(values) {
    const before = location.hash;
    go(['trace'], values);
    if (location.hash === before) setVersion(version + 1);
  }
  const request = { topic, partition: partition && +partition, offset: offset && +offset, key, messageId };
  // Another selector gets new fields. The partition of an offset would hide a key that is in another one.
  return html`
    <${Card}>
      <form class="row query" onSubmit=${submitting(submit)}>
        <${Field} label="Topic" name="topic" initial=${topic} wide required />
        <${Field} label="Find by" options=${SELECTORS} initial=${selector}
          onChange=${event => setSelector(event.target.value)} />
        <${Field} key="partition of ${selector}" label="Partition" name="partition" type="number" min="0"
          initial=${selector === searched ? partition : ''} placeholder=${PARTITION_DEFAULTS[selector]}
          required=${selector === 'offset'} />
        <${Field} key=${selector} label=${SELECTORS[selector]} name=${selector} initial=${parameters[selector]} required
          ...${selector === 'offset' ? { type: 'number', min: 0 } : { wide: true }} />
        <button class="primary">Trace</button>
      </form>
    <//>
    ${topic ? html`<${Result} key=${version} request=${request} />` : html`
      <${Empty}>
        Enter a message's position, key or SQS message id to see which replicas hold it, and its state in each group.
      <//>`}`;
}

const NotFound = ({ summary, deadLetter }) => html`
  <${Warnings} of=${[summary]} />
  ${deadLetter && html`<p>See its dead letter, ${traceLink(deadLetter)}.</p>`}`;

function Result({ request }) {
  const result = useLoad(() => query('trace-message', request), [], 0);
  return loaded(result, trace => trace.status !== 'FOUND' ? html`<${NotFound} ...${trace} />` : html`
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
        ['Details', one => summaryText(one.summary)],
      ]} />
    <//>
    <${Card} title="Queues">
      <${Table} rows=${trace.shareGroups} empty="No share group that you can see reads this topic." columns=${[
        ['Share group', one => one.group, name => link('queues', name)],
        ['State', one => one.state, badge],
        ['Details', one => summaryText(one.summary)],
        ['See also', one => one.blockedBy ?? one.deadLetter, position => position && traceLink(position)],
      ]} />
    <//>
    <${Card} title=${trace.recordTruncated ? 'Message (truncated)' : 'Message'} actions=${browserLink(trace)}>
      <${RecordView} record=${inBase64(trace.record)} cutAtBytes=${trace.recordTruncated && PART_BYTES_MAX} />
    <//>`);
}
