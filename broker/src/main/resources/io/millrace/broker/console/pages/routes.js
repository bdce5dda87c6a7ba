import { change, get, useLoad } from '../api.js';
import { count } from '../format.js';
import { Action, badge, Card, Check, Field, html, link, loaded, Page, Table, Warnings } from '../ui.js';

export function Routes() {
  const list = useLoad(() => get('routes'));
  const create = html`
    <${Action} label="Create route" primary
      run=${values => change('create-route', { ...values, fromBeginning: Boolean(values.fromBeginning) })}>
      <${Field} label="Name" name="name" required />
      <${Field} label="Source topic" name="sourceTopic" required />
      <${Field} label="Target topic" name="targetTopic" required />
      <${Field} label="CEL filter" name="filter" placeholder="All records" />
      <${Check} label="Also copy the existing records" name="fromBeginning" />
    <//>`;
  return html`
    <${Page} title="Routes" actions=${create}><${Card}>${loaded(list, ({ routes }) => html`
      <${Warnings} of=${routes.filter(route => route.error).map(route => `Route ${route.name}: ${route.error}`)} />
      <${Table} rows=${routes} id=${route => route.name} search="Search routes" columns=${[
        ['Name', route => route.name],
        ['State', route => route.state, badge],
        ['Owner', route => route.owner],
        ['Source', route => route.sourceTopic, name => link('topics', name)],
        ['Target', route => route.targetTopic, name => link('topics', name)],
        ['Filter', route => route.filter, filter => html`<code>${filter}</code>`],
        ['Routed', route => route.routedRecords, count],
        ['Failed', route => route.filterFailures + route.rejectedRecords + route.expiredRecords, count],
        ['Lag', route => route.lag, count],
        ['', buttons],
      ]} empty="There are no routes that you can see. A route copies matching records to another topic." />`)}
    <//><//>`;
}

function buttons({ name, state, accessDenied }) {
  const verb = state === 'RUNNING' || accessDenied ? 'Pause' : 'Resume';
  return html`
    <${Action} key=${verb} label=${verb} title="${verb} route ${name}"
      run=${() => change(`${verb.toLowerCase()}-route`, { name })}>
      <p>A paused route keeps its position, but retention does not wait for it.</p>
    <//>
    <${Action} label="Delete" title="Delete route ${name}" danger run=${() => change('delete-route', { name })}>
      <p>The route loses its position. The records that it has copied stay.</p>
    <//>`;
}
