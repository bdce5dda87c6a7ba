import { change, get, useLoad } from '../api.js';
import { duration } from '../format.js';
import { Action, badge, Card, html, loaded, Page, Table } from '../ui.js';

const isOpen = transaction => transaction.state === 'TRANSACTION_STATE_ONGOING';

export function Transactions() {
  const list = useLoad(() => get('transactions'));
  return html`
    <${Page} title="Transactions"><${Card}>${loaded(list, ({ transactions }) => html`
      <${Table} rows=${transactions} id=${one => one.transactionalId} search="Search transactional ids" columns=${[
        ['Transactional id', one => one.transactionalId],
        ['State', one => one.state, badge],
        ['Producer id', one => one.producerId],
        ['Epoch', one => one.producerEpoch],
        ['Open for', one => isOpen(one) ? one.openMillis : null, duration],
        ['Timeout', one => one.timeoutMillis, duration],
        ['', one => isOpen(one) && html`
          <${Action} label="Abort" title="Abort the transaction of ${one.transactionalId}" danger
            run=${() => change('abort-transaction', { transactionalId: one.transactionalId })}>
            <p>This discards the records and offsets of the open transaction, and its producer gets an error.</p>
          <//>`],
      ]} empty="There are no transactional producers that you can see." />`)}
    <//><//>`;
}
