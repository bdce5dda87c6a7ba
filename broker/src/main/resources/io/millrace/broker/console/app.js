// The entry point: login, navigation and routing. Addresses have the form #/section/name/tab?parameter=value.
import { render } from 'preact';
import { useEffect, useErrorBoundary, useLayoutEffect, useRef, useState } from './lib/hooks.js';
import { events, get, logIn, logOut, useLoad } from './api.js';
import { toBase64 } from './format.js';
import { loadStatus } from './status.js';
import { badge, DialogHost, Empty, Failure, Field, href, html, loaded, Page, submitting, useEvent } from './ui.js';
import { Brokers } from './pages/brokers.js';
import { Groups } from './pages/groups.js';
import { Operations } from './pages/operations.js';
import { Overview } from './pages/overview.js';
import { Queues } from './pages/queues.js';
import { Routes } from './pages/routes.js';
import { Schemas } from './pages/schemas.js';
import { Security } from './pages/security.js';
import { ReadOnlyHint, Standby } from './pages/standby.js';
import { Topics } from './pages/topics.js';
import { Topology } from './pages/topology.js';
import { Trace } from './pages/trace.js';
import { Transactions } from './pages/transactions.js';

const SECTIONS = [
  ['', 'Overview', Overview],
  ['topology', 'Topology', Topology],
  ['brokers', 'Brokers', Brokers],
  ['topics', 'Topics', Topics],
  ['schemas', 'Schemas', Schemas],
  ['groups', 'Consumer groups', Groups],
  ['queues', 'Queues', Queues],
  ['routes', 'Routes', Routes],
  ['transactions', 'Transactions', Transactions],
  ['trace', 'Trace a message', Trace],
  ['operations', 'Operations', Operations],
  ['standby', 'Standby', Standby],
  ['security', 'Users and ACLs', Security],
];

const brand = html`<div class="brand"><img src="console/logo.svg" alt="" width="28" height="28" />Millrace</div>`;

function App() {
  const [needsLogin, setNeedsLogin] = useState(false);
  useEvent(events, 'unauthenticated', () => setNeedsLogin(true));
  const identity = useLoad(() => get('identity'), [], 0);
  if (needsLogin) return html`<${Login} />`;
  return identity.data ? html`<${Shell} identity=${identity.data} />` : loaded(identity);
}

function Login() {
  const [withToken, setWithToken] = useState(false);
  const [{ busy, error }, setState] = useState({});
  function submit({ user, password, token }) {
    setState({ busy: true });
    logIn(withToken ? `Bearer ${token.trim()}` : `Basic ${toBase64(`${user}:${password}`)}`)
      .then(() => location.reload(), error => setState({ error }));
  }
  return html`
    <form class="card login" onSubmit=${submitting(submit)}>
      ${brand}
      ${withToken ? html`<${Field} label="OAuth 2 token" name="token" type="password" required />` : html`
        <${Field} label="User" name="user" autocomplete="username" autofocus required />
        <${Field} label="Password" name="password" type="password" autocomplete="current-password" required />`}
      <${Failure} error=${error} />
      <button class="primary" disabled=${busy}>Log in</button>
      <button type="button" onClick=${() => setWithToken(!withToken)}>Use a ${withToken ? 'password' : 'token'}</button>
    </form>`;
}

function Shell({ identity }) {
  const main = useRef();
  const [hash, setHash] = useState(location.hash);
  const status = useLoad(loadStatus, [], 2000);
  const [path, search] = hash.slice(2).split('?');
  const [section, ...segments] = path.split('/');
  useEvent(window, 'hashchange', () => setHash(location.hash));
  useEvent(window, 'keydown', focusSearch);
  useLayoutEffect(() => {
    main.current.focus();
    scrollTo(0, 0);
  }, [path]);
  return html`
    <div class="shell">
      <aside>
        ${brand}
        <nav aria-label="Main">${SECTIONS.map(([name, label]) => html`
          <a href=${href([name])} aria-current=${name === section && 'page'}>
            ${label}${!name && status.data && !status.error && badge(status.data.health)}
          </a>`)}
        </nav>
        <footer class="row">
          <span class="muted">${identity.mechanism === 'none' ? 'Security is off' : identity.principal}</span>
          <button onClick=${toggleTheme}>Theme</button>
          ${['password', 'token'].includes(identity.mechanism) && html`
            <button onClick=${() => logOut().then(() => location.reload())}>Log out</button>`}
        </footer>
      </aside>
      <main ref=${main} tabindex="-1">
        ${status.error?.status === 0 && status.data?.brokers.length > 1 && html`<${OtherBrokers} ...${status.data} />`}
        <${ReadOnlyHint} role=${status.data?.role} />
        <${Content} key=${path} ...${{ section, segments, search, status, identity }} />
      </main>
      <${Toasts} />
    </div>`;
}

function Content(props) {
  const [error] = useErrorBoundary(error => console.error(error));
  return error ? html`<${Failure} error=${error} />` : html`<${Section} ...${props} /><${DialogHost} />`;
}

function Section({ section, segments, search, ...shared }) {
  const page = SECTIONS.find(([name]) => name === section)?.[2];
  if (!page) return html`<${Page} title="Page not found"><${Empty}>Choose a page from the menu.<//><//>`;
  const parameters = Object.fromEntries(new URLSearchParams(search));
  return html`<${page} path=${segments.map(decodeURIComponent)} parameters=${parameters} ...${shared} />`;
}

const OtherBrokers = ({ brokerId, brokers }) => html`
  <p class="notice warning row">
    Broker ${brokerId}, which serves this page, does not respond. Continue on:
    ${brokers.filter(broker => broker.alive && broker.id !== brokerId).map(broker => html`
      <a href="${location.protocol}//${broker.http}/${location.hash}">broker ${broker.id}</a>`)}
  </p>`;

function Toasts() {
  const [success, setSuccess] = useState();
  const [failures, setFailures] = useState([]);
  useEvent(window, 'toast', ({ detail }) =>
    detail.isFailure ? setFailures(all => [...all, detail]) : setSuccess(detail));
  useEffect(() => {
    const timer = setTimeout(setSuccess, 6000);
    return () => clearTimeout(timer);
  }, [success]);
  return html`
    <div class="toasts stack">
      ${failures.map(failure => html`
        <div class="notice bad row" role="alert">
          <p class="grow">${failure.text}</p>
          <button onClick=${() => setFailures(all => all.filter(one => one !== failure))}>Dismiss</button>
        </div>`)}
      <div class="toast" role="status">${success?.text}</div>
    </div>`;
}

function focusSearch(event) {
  const field = document.querySelector('input[type=search]');
  if (event.key === '/' && field && !event.target.closest('input, textarea, dialog')) {
    event.preventDefault();
    field.focus();
  }
}

function toggleTheme() {
  const root = document.documentElement.dataset;
  const isDark = root.theme ? root.theme === 'dark' : matchMedia('(prefers-color-scheme: dark)').matches;
  root.theme = localStorage['millrace.theme'] = isDark ? 'light' : 'dark';
}

document.documentElement.dataset.theme = localStorage['millrace.theme'] ?? '';
render(html`<${App} />`, document.getElementById('app'));
