import { get, useLoad } from '../api.js';
import { count, duration } from '../format.js';
import { badge, Card, Facts, html, loaded, Page, partitionLink, Table, Warnings } from '../ui.js';

const SILENCE_MILLIS_MAX = 30_000; // as in CopierReport
const ADVICE = {
  PRIMARY: 'This cluster accepts writes. If it has a standby, the console of that cluster shows the lag.',
  STANDBY: "To switch to this cluster, run 'millrace standby promote'. If the primary is lost, use 'failover'.",
};

export function Standby() {
  const status = useLoad(() => get('standby'), [], 1000);
  return html`
    <${Page} title="Standby">${loaded(status, ({ role, ...report }) => html`
      <${Card} title="Role">
        <${Facts} of=${{ Role: badge(role.kind), Epoch: role.epoch, Peer: role.peerAddress || null }} />
        <p>${ADVICE[role.kind] ?? "A switch is unfinished. Run 'millrace standby status' for the next step."}</p>
      <//>
      ${role.kind === 'STANDBY' && html`<${Copier} ...${report} />`}`)}
    <//>`;
}

const Copier = ({ progress, reportAgeMillis }) => html`
  <${Card} title="Copier">
    ${(!progress || reportAgeMillis >= SILENCE_MILLIS_MAX) && html`
      <p class="notice warning">No report for ${duration(reportAgeMillis)}. Run 'millrace standby start'.</p>`}
    ${progress && html`
      <${Warnings} of=${progress.problems} />
      <${Facts} of=${{
        'Lag in records': count(progress.lagRecords),
        'Age of the checkpoint': progress.caughtUp ? duration(progress.lagMillis) : 'Not caught up yet',
        'Last contact': `${duration(progress.contactAgeMillis)} ago`,
      }} />
      <${Table} rows=${progress.partitions.filter(one => one.sourceEnd > one.copiedEnd)} id=${nameOf} columns=${[
        ['Partition', nameOf, (_, one) => partitionLink(one)],
        ['Copied end', one => one.copiedEnd, count],
        ['End in the primary', one => one.sourceEnd, count],
        ['Lag', one => one.sourceEnd - one.copiedEnd, count],
      ]} empty="No lagging partitions are listed. Only a super user can see them." />`}
  <//>`;

const nameOf = ({ topic, partition }) => `${topic}-${partition}`;

export const ReadOnlyHint = ({ role }) => role && role.kind !== 'PRIMARY' && html`
  <p class="notice warning">
    This cluster is read-only. Its peer is at ${role.peerAddress}. <a href="#/standby">See its role.</a>
  </p>`;
