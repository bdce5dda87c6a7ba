// The decoding of keys and values that name their schema. The broker returns JSON as text, which is never parsed
// for display, because that would round 64-bit numbers.
import { useEffect, useState } from './lib/hooks.js';
import { query } from './api.js';
import { bytes, toBytes } from './format.js';

const ID_BYTES = 5;
const GUID_BYTES = 17;
const REQUEST_PAYLOADS_MAX = 50;
/** In base64, this fits into a request body of 1 MiB. */
const REQUEST_BYTES_MAX = 750 * 1024;
const REFUSAL_MILLIS = 30_000;

/** The jobs of the visible components. One request is in flight at a time. */
const waiting = new Set();
let isDraining = false;
/** The recent errors of unknown and denied ids. Each denial is audited, so a live tail must not repeat it. */
const refusals = new Map();

/** Returns the value of the last header that has the schema id of the 'key' or the 'value', if there is one. */
export const idHeader = (record, part) => record.headers?.findLast(one => one.key === `__${part}_schema_id`)?.value;

/** Returns the id as a number, or a GUID as a string, or 0. Only a header can have a GUID. */
function schemaOf(base64, header) {
  const start = toBytes((header ?? base64 ?? '').slice(0, 24));
  if (header && start.length >= GUID_BYTES && start[0] === 1) {
    return Array.from(start.subarray(1, GUID_BYTES), byte => byte.toString(16).padStart(2, '0')).join('')
      .replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
  }
  return start.length >= ID_BYTES && start[0] === 0 ? Math.max(0, new DataView(start.buffer).getInt32(1)) : 0;
}

/**
 * Returns { schemaId, json, truncated, problem }. Without a schema id, and until the response arrives, there is neither
 * JSON nor a problem. Excerpts share a request and its limit on the output.
 */
export function useDecoded(base64, { header, isExcerpt, isPartial }) {
  const schema = base64 === null ? 0 : schemaOf(base64, header);
  const isGuid = typeof schema === 'string';
  const [result, setResult] = useState();
  useEffect(() => {
    if (!schema) return;
    const finish = outcome => setResult({ ...outcome, base64, header });
    const payload = (atob(header ?? '') + atob(base64)).slice(isGuid ? GUID_BYTES : ID_BYTES);
    const job = { schema, isExcerpt, finish, payload };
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
  }, [base64, header]);
  return { schemaId: isGuid ? 0 : schema, ...result?.base64 === base64 && result.header === header && result };
}

async function drain() {
  if (isDraining) return;
  isDraining = true;
  while (waiting.size) {
    const jobs = takeBatch();
    const { schemaId, results, problem } = await decode(jobs[0].schema, jobs.map(job => btoa(job.payload)));
    jobs.forEach((job, i) => job.finish(results ? { schemaId, ...results[i] } : { problem }));
  }
  isDraining = false;
}

function takeBatch() {
  const jobs = [...waiting], whole = jobs.find(job => !job.isExcerpt);
  let size = 0;
  const batch = whole ? [whole] : jobs.filter(job => job.schema === jobs[0].schema)
    .filter((job, i) => i < REQUEST_PAYLOADS_MAX && (size += job.payload.length) <= REQUEST_BYTES_MAX);
  batch.forEach(job => waiting.delete(job));
  return batch;
}

const named = schema => typeof schema === 'string' ? { schemaGuid: schema } : { schemaId: schema };
const decode = (schema, payloads) => refusals.get(schema) ?? query('decode-payloads', {
  ...named(schema), payloadsBase64: payloads,
})
  .catch(({ status, message: problem }) => {
    if (status >= 400 && status < 429) {
      refusals.set(schema, { problem });
      setTimeout(() => refusals.delete(schema), REFUSAL_MILLIS);
    }
    return { problem };
  });
