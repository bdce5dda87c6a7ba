// The reading of messages from several partitions, for the message browser.
import { query } from './api.js';

const PAGE_RECORDS = 50;
/** A page ends after this many rounds of fetches, so that a selective filter does not scan a whole topic unasked. */
const ROUNDS_MAX = 20;
const SPAN_MAX = 2000;
/** Bounds the memory for each partition when reading backwards. A response has 256 KiB or one record. */
const RESPONSES_KEPT_MAX = 16;
const TAIL_BACKLOG_MAX = 400;

/** Reads partitions from a start position ('newest', 'oldest', 'offset', 'time' or 'live'), merged by timestamp. */
export class Reader {
  scanned = 0;
  skipped = 0;
  closed = false;
  #unopened = [];
  #cursors;

  constructor({ topic, partitions, from, at, filter }) {
    Object.assign(this, { topic, partitions, from, at, filter, backwards: from === 'newest' });
  }

  get warnings() {
    return [...this.#unopened, ...this.#cursors ?? []].filter(one => one.error)
      .map(({ partition, error }) => `Partition ${partition} is not shown: ${error.message}`);
  }

  get hasMore() {
    return this.#cursors?.some(cursor => cursor.buffer.length || this.#hasUnread(cursor)) ?? true;
  }

  /** Returns the next page, which can be short even if there is more. */
  async next() {
    this.#cursors ??= await this.#open();
    const page = [], sign = this.backwards ? -1 : 1;
    let rounds = 0;
    while (page.length < PAGE_RECORDS && !this.closed) {
      const drained = this.#cursors.filter(cursor => !cursor.buffer.length && this.#hasUnread(cursor));
      if (drained.length && rounds++ < ROUNDS_MAX) {
        const fills = await Promise.allSettled(drained.map(cursor => this.#fill(cursor)));
        const failure = fills.find(fill => fill.reason)?.reason;
        if (failure && !page.length) throw failure;
        if (failure) break;
      } else {
        const [first] = this.#cursors.filter(cursor => cursor.buffer.length)
          .sort((a, b) => sign * (a.buffer[0].timestampMillis - b.buffer[0].timestampMillis));
        if (!first) break;
        page.push(first.buffer.shift());
      }
    }
    return page;
  }

  /** Returns the messages since the last call, newest first. It skips ahead if it cannot keep up. */
  async tail() {
    this.#cursors ??= await this.#open();
    // Each partition has its own read in flight, so that an unavailable one does not stall the others.
    const reads = this.#cursors.filter(cursor => !cursor.isReading).map(cursor => this.#follow(cursor));
    await Promise.race([Promise.all(reads), new Promise(resolve => setTimeout(resolve, 1000))]);
    const failed = this.#cursors.filter(cursor => cursor.error);
    if (failed.length === this.#cursors.length) throw failed[0].error;
    const records = this.#cursors.flatMap(cursor => cursor.buffer.splice(0));
    return records.sort((a, b) => a.timestampMillis - b.timestampMillis).reverse();
  }

  async #follow(cursor) {
    cursor.isReading = true;
    try {
      const { records, nextOffset, highWatermark } = await this.#fetch(cursor, cursor.position);
      // Without progress, the backlog is behind an open transaction.
      const isBehind = nextOffset > cursor.position && highWatermark - nextOffset > TAIL_BACKLOG_MAX;
      cursor.position = isBehind ? highWatermark - TAIL_BACKLOG_MAX : nextOffset;
      this.skipped += cursor.position - nextOffset;
      cursor.buffer.push(...records);
      cursor.error = null;
    } catch (error) {
      cursor.error = error;
    }
    cursor.isReading = false;
  }

  async #open() {
    const results = await Promise.allSettled(this.partitions.map(partition => this.#cursor(partition)));
    if (results.every(result => result.reason)) throw results[0].reason;
    this.#unopened = results.map(({ reason }, i) => ({ partition: this.partitions[i], error: reason }));
    return results.flatMap(result => result.value ?? []);
  }

  async #cursor(partition) {
    const timestampMillis = this.from === 'time' ? +this.at : undefined;
    const offsets = await query('list-offsets', { topic: this.topic, partition, timestampMillis });
    const start = offsets.earliest, end = offsets.lastStableOffset;
    const wanted = { oldest: start, offset: +this.at, time: offsets.offsetAtTimestamp }[this.from] ?? end;
    const span = Math.ceil(PAGE_RECORDS / this.partitions.length) + 5;
    return { partition, start, end, span, position: Math.min(Math.max(wanted, start), end), buffer: [] };
  }

  #hasUnread(cursor) {
    return this.backwards ? cursor.position > cursor.start : cursor.position < cursor.end;
  }

  async #fill(cursor) {
    const { records, nextOffset } =
      await (this.backwards ? this.#before(cursor) : this.#fetch(cursor, cursor.position));
    this.scanned += Math.abs(nextOffset - cursor.position);
    Object.assign(cursor, { buffer: records, position: nextOffset });
  }

  /** Reads the span of offsets before the cursor. The span grows while it has few matches, and shrinks to fit. */
  async #before(cursor) {
    const kept = [];
    let first = Math.max(cursor.start, cursor.position - cursor.span);
    for (let offset = first; offset < cursor.position && !this.closed;) {
      const { records, nextOffset } = await this.#fetch(cursor, offset);
      if (nextOffset <= offset) throw new Error(`Partition ${cursor.partition} returned no data. Try again.`);
      if (records.length) kept.push({ records, nextOffset });
      if (kept.length > RESPONSES_KEPT_MAX) first = kept.shift().nextOffset;
      offset = nextOffset;
    }
    const found = kept.flatMap(one => one.records).filter(record => record.offset < cursor.position);
    if (kept.length === RESPONSES_KEPT_MAX) cursor.span = cursor.position - first;
    else if (found.length < PAGE_RECORDS) cursor.span = Math.min(SPAN_MAX, cursor.span * 2);
    return { records: found.reverse(), nextOffset: first };
  }

  async #fetch({ partition }, offset) {
    const response = await query('fetch', { topic: this.topic, partition, offset, filter: this.filter });
    return { ...response, records: response.records.map(record => ({ ...record, topic: this.topic, partition })) };
  }
}
