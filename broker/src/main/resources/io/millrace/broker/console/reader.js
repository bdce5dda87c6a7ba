// The reading of messages from several partitions, for the message browser.
import { query } from './api.js';
import { bytes, duration, inBase64, plural, sum, toText } from './format.js';

const PAGE_RECORDS = 50;
/** The limits of one page, so that a search with few matches does not scan a whole topic unasked. */
const PAGE_LIMITS = { records: PAGE_RECORDS, offsets: 100_000, bytes: 32 * 1024 * 1024, millis: 20_000 };
const SPAN_MAX = 2000;
/** Reading backwards, a step covers the offsets that fit in about this many responses of 256 KiB or one record. */
const STEP_RESPONSES = 4;
const TAIL_BACKLOG_MAX = 400;

/** Returns the key, the value and the header values in base64, except those that are null. */
const payloadsOf = ({ key, value, headers }) => [key, value, ...headers.map(one => one.value)].filter(Boolean);
const sizeOf = record =>
  0.75 * sum(payloadsOf(record), base64 => base64.length) + sum(record.headers, one => one.key.length + 1);
const contains = (record, lowerCaseText) => [...payloadsOf(record).map(toText), ...record.headers.map(one => one.key)]
  .some(part => part.toLowerCase().includes(lowerCaseText));

/**
 * Reads partitions from a start position ('newest', 'oldest', 'offset', 'time' or 'live'), merged by timestamp. The
 * broker applies the CEL filter, and this class then looks for the text.
 */
export class Reader {
  scanned = 0;
  skipped = 0;
  /** The limit or the failure that has cut the last page short, if any. */
  stoppedBy;
  /** What a message lacked that the filter reads, if the filter has skipped one for that reason. */
  skipReason;
  #receivedBytes = 0;
  #closed = false;
  #unopened = [];
  #cursors;

  constructor({ topic, partitions, from, at, filter, text }) {
    Object.assign(this, { topic, partitions, from, at, filter });
    Object.assign(this, { text: text?.toLowerCase(), backwards: from === 'newest' });
  }

  close() {
    this.#closed = true;
  }

  get warnings() {
    return [...this.#unopened, ...this.#cursors ?? []].filter(one => one.error)
      .map(({ partition, error }) => `Partition ${partition} is not shown: ${error.message}`);
  }

  get hasMore() {
    return this.#cursors?.some(cursor => cursor.buffer.length || this.#hasUnread(cursor)) ?? true;
  }

  /** Returns the next page, which can be short even if there is more. The limits are checked between reads. */
  async next(limits = PAGE_LIMITS) {
    this.#cursors ??= await this.#open();
    const start = { offsets: this.scanned, bytes: this.#receivedBytes, millis: performance.now() };
    const page = [], sign = this.backwards ? -1 : 1;
    this.stoppedBy = undefined;
    while (page.length < limits.records && !this.#closed) {
      const drained = this.#cursors.filter(cursor => !cursor.buffer.length && this.#hasUnread(cursor));
      if (drained.length) this.stoppedBy ??= this.#limitReached(limits, start);
      if (drained.length && !this.stoppedBy) {
        const fills = await Promise.allSettled(drained.map(cursor => this.#fill(cursor)));
        const failure = fills.find(fill => fill.reason)?.reason;
        if (failure && !page.length) throw failure;
        this.stoppedBy = failure && `an error (${failure.message})`;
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

  #limitReached(limits, start) {
    if (this.scanned - start.offsets >= limits.offsets) return `the limit of ${plural(limits.offsets, 'offset')}`;
    if (this.#receivedBytes - start.bytes >= limits.bytes) return `the limit of ${bytes(limits.bytes)}`;
    if (performance.now() - start.millis >= limits.millis) return `the limit of ${duration(limits.millis)}`;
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
      await (this.backwards ? this.#before(cursor) : this.#advance(cursor, cursor.position));
    this.scanned += Math.abs(nextOffset - cursor.position);
    Object.assign(cursor, { buffer: records, position: nextOffset });
  }

  /** Reads the span of offsets before the cursor. The span grows while it has few matches, and shrinks to fit. */
  async #before(cursor) {
    let found = [], first = Math.max(cursor.start, cursor.position - cursor.span), span = cursor.span * 2;
    for (let offset = first; offset < cursor.position && !this.#closed;) {
      const { records, nextOffset } = await this.#advance(cursor, offset);
      const fitting = STEP_RESPONSES * (nextOffset - offset);
      if (cursor.position - nextOffset > fitting) {
        // The next step reads the offsets that this one leaves out.
        offset = first = cursor.position - fitting;
        span = fitting;
        found = [];
      } else {
        offset = nextOffset;
        found.push(...records.filter(record => record.offset < cursor.position));
      }
    }
    if (span < cursor.span || found.length < PAGE_RECORDS) cursor.span = Math.min(SPAN_MAX, span);
    return { records: found.reverse(), nextOffset: first };
  }

  /** Fetches from an offset that is known to exist. */
  async #advance(cursor, offset) {
    const response = await this.#fetch(cursor, offset);
    if (response.nextOffset <= offset) throw new Error(`Partition ${cursor.partition} returned no data. Try again.`);
    return response;
  }

  async #fetch({ partition }, offset) {
    const response = await query('fetch', { topic: this.topic, partition, offset, filter: this.filter });
    this.skipReason ||= response.filterSkipReason;
    const received = response.records.map(inBase64);
    this.#receivedBytes += sum(received, sizeOf);
    const records = received.filter(record => !this.text || contains(record, this.text));
    return { ...response, records: records.map(record => ({ ...record, topic: this.topic, partition })) };
  }
}
