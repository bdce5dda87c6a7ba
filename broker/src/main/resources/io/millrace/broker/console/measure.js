// The loading of values that take one request for each row of a list, which can have thousands of rows.

const MEASURED_MAX = 20;
const MEASURE_MILLIS = 1000;

/**
 * Returns the rows with their totals, which totalsOf(row) loads. One call loads only some totals, and takes the others
 * from its previous result. Totals are undefined until they are loaded, and null after a failure. The rows that are
 * shown have their own budget. The others are measured too, so that they can be sorted and filtered.
 */
export async function withTotals(rows, { previous = [], id, isShown, totalsOf }) {
  const known = new Map(previous.map(one => [id(one), one]));
  const merged = rows.map(one => ({ measuredAt: 0, ...known.get(id(one)), ...one }));
  for (const part of [merged.filter(isShown), merged.filter(one => !isShown(one))]) await measure(part, totalsOf);
  return merged;
}

/** Updates the totals of a limited number of rows, one at a time. The least recently measured ones go first. */
async function measure(rows, totalsOf) {
  const deadline = performance.now() + MEASURE_MILLIS;
  for (const one of rows.toSorted((a, b) => a.measuredAt - b.measuredAt).slice(0, MEASURED_MAX)) {
    one.totals = await totalsOf(one).catch(() => null);
    one.measuredAt = performance.now();
    if (one.measuredAt > deadline) return;
  }
}

/** Returns a table column that sorts by a field of the totals, and shows format(value, totals). */
export const totalColumn = (title, field, format) => [
  title,
  one => one.totals?.[field],
  (value, one) => one.totals ? format(value, one.totals) : one.measuredAt ? '?' : '…',
];
