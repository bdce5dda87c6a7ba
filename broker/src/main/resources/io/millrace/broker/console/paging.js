// The lists that the broker returns page by page.
import { useEffect, useState } from './lib/hooks.js';
import { useLoad } from './api.js';
import { html, loaded } from './ui.js';

/** This fills one page of a table. */
const PAGE_SIZE = 50;
const SEARCH_MILLIS = 3000;

/** Loads a page. The broker can return an empty page before the last one, so this searches on for a limited time. */
async function loadPage(load, pageToken) {
  const deadline = performance.now() + SEARCH_MILLIS;
  let page = await load(pageToken, PAGE_SIZE);
  while (!page.rows.length && page.nextPageToken && performance.now() < deadline) {
    page = await load(page.nextPageToken, PAGE_SIZE);
  }
  return page;
}

/**
 * Shows render(page) for the current page, where load(pageToken, size) returns { rows, nextPageToken }. Tokens lead
 * only forwards, so this keeps those of the earlier pages. It goes back when the last page has become empty.
 */
export function Paged({ load, render }) {
  const [tokens, setTokens] = useState(['']);
  const list = useLoad(() => loadPage(load, tokens.at(-1)), [tokens], 5000);
  const { data } = list, isFirst = tokens.length === 1;
  const isEmptied = Boolean(data) && !data.rows.length && !data.nextPageToken && !isFirst;
  const previous = () => setTokens(tokens.slice(0, -1));
  useEffect(() => { if (isEmptied) previous(); }, [isEmptied, tokens]);
  // Next stays enabled while a page loads, because a disabled button loses the keyboard's focus.
  const next = () => data && setTokens([...tokens, data.nextPageToken]);
  const renderPage = page => page.rows.length || !page.nextPageToken
    ? render(page)
    : html`<p class="empty">Nothing found so far. Click Next to search further.</p>`;
  return html`
    ${loaded(isEmptied ? {} : list, renderPage)}
    ${(!isFirst || data?.nextPageToken) && html`
      <nav class="row end" aria-label="Pages">
        <span class="muted">Page ${tokens.length}</span>
        <button disabled=${isFirst} onClick=${() => setTokens([''])}>First</button>
        <button disabled=${isFirst} onClick=${previous}>Previous</button>
        <button disabled=${data && !data.nextPageToken} onClick=${next}>Next</button>
      </nav>`}`;
}
