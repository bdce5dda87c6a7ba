// The client of the HTTP API, and the hook that keeps a page's data current.
import { useEffect, useState } from './lib/hooks.js';

const TOKEN = 'millrace.csrf-token';
const TIMEOUT_MILLIS = 70_000; // longer than any operation of the broker

/** Emits 'change' after the user has changed the cluster, and 'unauthenticated' when a login is needed. */
export const events = new EventTarget();

/** A failed request. The status is 0 if there was no response. */
export class ApiError extends Error {
  constructor(status, reason, message) {
    super(message);
    Object.assign(this, { status, reason });
  }
}

async function request(path, body, headers) {
  let response, content;
  try {
    response = await fetch(`api/v1/${path}`, {
      method: body ? 'POST' : 'GET',
      body: JSON.stringify(body),
      headers: { 'Content-Type': 'application/json', 'X-CSRF-Token': localStorage[TOKEN] ?? 'none', ...headers },
      signal: AbortSignal.timeout(body ? TIMEOUT_MILLIS : 15_000),
    });
    content = await response.json();
  } catch {
    throw new ApiError(0, 'BROKER_UNREACHABLE', `No valid response from ${location.host}.`);
  }
  if (response.ok) return content;
  if (response.status === 401) events.dispatchEvent(new Event('unauthenticated'));
  throw new ApiError(response.status, content.reason, content.message);
}

/** Gets the resource at these path segments. */
export const get = (...segments) => request(segments.map(encodeURIComponent).join('/'));

/** Performs an action without reloading the visible data. */
export const query = (action, body) => request(`actions/${action}`, body);

/** Reloads the visible data. */
export const reloadAll = () => events.dispatchEvent(new Event('change'));

/** Performs an action, and reloads the visible data. */
export const change = (action, body) => query(action, body).finally(reloadAll);

export async function logIn(authorization) {
  localStorage[TOKEN] = (await request('login', {}, { Authorization: authorization })).csrfToken;
}

/** The cookie is useless without the token, so this logs out even if the broker is unreachable. */
export const logOut = () => request('logout', {}).catch(() => {}).then(() => localStorage.removeItem(TOKEN));

/**
 * Calls load(previousData) now and at each interval, and returns { data, error }. After a temporary error, the last
 * data stays. Slow loads repeat less often, and a hidden tab loads nothing. A denied load is not repeated, because each
 * denial is audited.
 */
export function useLoad(load, dependencies = [], intervalMillis = 3000) {
  const key = JSON.stringify(dependencies);
  const [state, setState] = useState({});
  useEffect(() => {
    let timer, data, latest = 0;
    async function run() {
      clearTimeout(timer);
      const attempt = ++latest, started = performance.now();
      const { value, error } = await load(data).then(value => ({ value }), error => ({ error }));
      if (attempt !== latest) return;
      const isRefused = [400, 401, 403].includes(error?.status);
      if (!error || isRefused || error.status === 404) data = value;
      setState({ key, data, error });
      if (!isRefused && (intervalMillis || error)) {
        schedule(Math.max(intervalMillis || 3000, Math.min(10_000, 2 * (performance.now() - started))));
      }
    }
    function schedule(millis) {
      timer = setTimeout(() => document.hidden ? schedule(1000) : run(), millis);
    }
    run();
    events.addEventListener('change', run);
    return () => {
      latest++;
      clearTimeout(timer);
      events.removeEventListener('change', run);
    };
  }, [key]);
  return state.key === key ? state : {};
}
