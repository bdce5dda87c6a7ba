// The decoding of keys and values that start with a schema id. The broker returns JSON as text, which is never parsed
// for display, because that would round 64-bit numbers.
import { useEffect, useState } from './lib/hooks.js';
import { query } from './api.js';
import { bytes, toBytes } from './format.js';

const HEADER_BYTES = 5;
const REQUEST_PAYLOADS_MAX = 50;
/** In base64, this fits into a request body of 1 MiB. */
const REQUEST_BYTES_MAX = 750 * 1024;
const REFUSAL_MILLIS = 30_000;

/** The jobs of the visible components. One request is in flight at a time. */
const waiting = new Set();
let isDraining = false;
/** The recent errors of unknown and denied ids. Each denial is audited, so a live tail must not repeat it. */
const refusals = new Map();

/** Returns the schema id after the leading zero byte, or 0. */
function schemaIdOf(base64) {
  const header = toBytes(base64?.slice(0, 8) ?? '');
  return header.length >= HEADER_BYTES && header[0] === 0 ? Math.max(0, new DataView(header.buffer).getInt32(1)) : 0;
}

/**
 * Returns { schemaId, json, truncated, problem }. Without a schema id, and until the response arrives, there is neither
 * JSON nor a problem. Excerpts share a request and its limit on the output.
 */
export function useDecoded(base64, { isExcerpt, isPartial }) {
  const schemaId = schemaIdOf(base64);
  const [result, setResult] = useState();
  useEffect(() => {
    if (!schemaId) return;
    const finish = outcome => setResult({ ...outcome, base64 });
    const job = { schemaId, isExcerpt, finish, payload: atob(base64).slice(HEADER_BYTES) };
    if (isPartial) {
      // The start of a Protobuf message can be a valid message with other values.
      finish({ problem: 'this view has only the start of the data; open it in the message browser' });
    } else if (job.payload.length > REQUEST_BYTES_MAX) {
      finish({ problem: `the console decodes at most ${bytes(REQUEST_BYTES_MAX)}; use millrace consume` });
    } else {
      waiting.add(job);
      queueMicrotask(drain); // after the effects of the other rows
    }
    return () => {
      waiting.delete(job);
      job.finish = () => {};
    };
  }, [base64]);
  return { schemaId, ...result?.base64 === base64 && result };
}

async function drain() {
  if (isDraining) return;
  isDraining = true;
  while (waiting.size) {
    const jobs = takeBatch();
    const { results, problem } = await decode(jobs[0].schemaId, jobs.map(job => btoa(job.payload)));
    jobs.forEach((job, i) => job.finish(results?.[i] ?? { problem }));
  }
  isDraining = false;
}

function takeBatch() {
  const jobs = [...waiting], whole = jobs.find(job => !job.isExcerpt);
  let size = 0;
  const batch = whole ? [whole] : jobs.filter(job => job.schemaId === jobs[0].schemaId)
    .filter((job, i) => i < REQUEST_PAYLOADS_MAX && (size += job.payload.length) <= REQUEST_BYTES_MAX);
  batch.forEach(job => waiting.delete(job));
  return batch;
}

const decode = (schemaId, payloads) => refusals.get(schemaId) ?? query('decode-payloads', { schemaId, payloads })
  .catch(({ status, message: problem }) => {
    if (status >= 400 && status < 429) {
      refusals.set(schemaId, { problem });
      setTimeout(() => refusals.delete(schemaId), REFUSAL_MILLIS);
    }
    return { problem };
  });
