// Conversions between the values of the API and text.

const UNKNOWN = '–';
const COMPACT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

export const count = value => value?.toLocaleString('en') ?? UNKNOWN;
export const compact = value => value == null ? UNKNOWN : COMPACT.format(value);
export const plural = (number, noun) => `${count(number)} ${noun}${number === 1 ? '' : 's'}`;
export const sum = (items, valueOf) => items.reduce((total, item) => total + (valueOf(item) ?? 0), 0);

function scaled(value, units) {
  if (value == null) return UNKNOWN;
  const [unit, size] = units.findLast(([, size]) => value >= size) ?? units[0];
  return `${Number((value / size).toFixed(1))} ${unit}`;
}

export const bytes = value => scaled(value, ['B', 'KiB', 'MiB', 'GiB', 'TiB'].map((unit, i) => [unit, 1024 ** i]));
export const duration = millis => scaled(millis, [['ms', 1], ['s', 1e3], ['min', 6e4], ['h', 36e5], ['d', 864e5]]);

/** The browser's time zone, in which the console shows and reads all times. */
export const ZONE = new Intl.DateTimeFormat().resolvedOptions().timeZone;

/** Formats a time with its zone. The Swedish locale follows ISO 8601. */
export const time = value => value ? new Date(value).toLocaleString('sv', { timeZoneName: 'short' }) : UNKNOWN;

/** Formats a time without its zone, for a place that names the zone itself. */
export const localTime = millis => new Date(millis).toLocaleString('sv');

/** Formats a summary that the broker has written. Its deadlines are in UTC. */
export const summaryText = text =>
  sentence(text.replace(/(?<=\b(at|until) )\d{4}-\d\d-\d\dT[\d:.]+Z/g, utc => time(utc)));

/** Turns SCHEDULED_STATE_DEAD_LETTER into "Dead letter". */
export const words = constant => sentence(constant.replace(/^\w+_STATE_/, '').replaceAll('_', ' ').toLowerCase());
export const sentence = text => text.charAt(0).toUpperCase() + text.slice(1);

export const toBase64 = text =>
  btoa(Array.from(new TextEncoder().encode(text), byte => String.fromCharCode(byte)).join(''));
const base64Of = (holder, name) => holder[`${name}Base64`] ?? (holder[name] ? toBase64(holder[name]) : holder[name]);
/** Converts a record of the API, which has text where possible, to the console's form, which has only base64. */
export const inBase64 = record => ({
  ...record, key: base64Of(record, 'key'), value: base64Of(record, 'value'),
  headers: record.headers.map(header => ({ key: header.key, value: base64Of(header, 'value') })),
});
export const toBytes = base64 => Uint8Array.from(atob(base64), character => character.charCodeAt(0));
export const toText = base64 => new TextDecoder().decode(toBytes(base64));

export function hexDump(data) {
  const lines = [];
  for (let start = 0; start < data.length; start += 16) {
    const row = [...data.subarray(start, start + 16)];
    const hex = row.map(byte => byte.toString(16).padStart(2, '0')).join(' ');
    const ascii = String.fromCharCode(...row.map(byte => byte >= 32 && byte < 127 ? byte : 46));
    lines.push(`${start.toString(16).padStart(8, '0')}  ${hex.padEnd(47)}  ${ascii}`);
  }
  return lines.join('\n');
}

/**
 * Indents JSON. Returns null for other text, or if the result is too long. It keeps each token, because parsing would
 * round 64-bit numbers.
 */
export function indentJson(text, lengthMax) {
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  let depth = 0;
  const newLine = step => '\n' + '  '.repeat(Math.min(depth += step, 20));
  const indented = text.replace(/"(?:[^"\\]|\\.)*"|\[]|{}|[[\]{},:]|\s+/g, token => {
    if (token === '{' || token === '[') return token + newLine(1);
    if (token === '}' || token === ']') return newLine(-1) + token;
    if (token === ',') return token + newLine(0);
    return token === ':' ? ': ' : token.trim();
  });
  return indented.length <= lengthMax ? indented : null;
}

/** Parses lines of the form name=value into pairs. */
export function parsePairs(text) {
  return text.split('\n').filter(line => line.trim()).map(line => {
    const at = line.indexOf('=');
    if (at < 1) throw new Error(`The line "${line}" must have the form name=value.`);
    return [line.slice(0, at).trim(), line.slice(at + 1).trim()];
  });
}
