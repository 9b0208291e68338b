// Numbers, times and commands as text.

export const count = number => number == null ? '–' : number.toLocaleString('en-US');
export const plural = (number, noun) => `${count(number)} ${noun}${number === 1 ? '' : 's'}`;
// Offsets include transaction markers and aborted or compacted records, so a count by offsets is an upper bound.
export const BY_OFFSETS = 'at most; counted by offsets';
export const recordCount = (number, isExact) => (number > 0 && !isExact ? '≤ ' : '') + count(number);
export const recordsText = (number, isExact) => (number > 0 && !isExact ? 'up to ' : '') + plural(number, 'record');
export const sum = numbers => numbers.reduce((a, b) => a + b, 0);

export function bytes(number) {
  if (number == null) return '–';
  const power = Math.min(4, Math.floor(Math.log10(Math.max(1, number)) / 3));
  return `${(number / 1000 ** power).toFixed(power ? 1 : 0)} ${['B', 'kB', 'MB', 'GB', 'TB'][power]}`;
}

export function duration(ms) {
  if (ms == null) return '–';
  const units = [[172800e3, 86400e3, 'd'], [7200e3, 3600e3, 'h'], [120e3, 60e3, 'min'], [2000, 1000, 's'], [0, 1, 'ms']];
  const [, size, unit] = units.find(([least]) => Math.abs(ms) >= least);
  return `${count(Number((ms / size).toFixed(Math.abs(ms / size) < 100 ? 1 : 0)))} ${unit}`;
}

export const seconds = number => number === 0 ? '0 s' : number === 1 ? '1 s' : duration(number == null ? null : number * 1000);

// In the browser's time zone. A record may have any number as its time.
export function dateTime(ms) {
  const date = new Date(ms);
  if (ms < 0 || Number.isNaN(date.getTime())) return '–';
  return `${date.toLocaleDateString('sv-SE')} ${date.toLocaleTimeString('en-GB')}.${String(date.getMilliseconds()).padStart(3, '0')}`;
}

// A place in a log, as the API reads it. A time without a zone is in the browser's, as the pages show it, not in the console's.
export function placeOf(text) {
  const dated = text.trim().replace(/@(?=\d\d:\d\d)/g, `@${dateTime(Date.now()).slice(0, 10)} `);
  return dated.replace(/@?(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d(?::\d\d(?:\.\d+)?)?))?(Z|[+-]\d\d:\d\d)?(?=$|:(?:$|@|end|\d{4}-))/g,
    (typed, day, time = '00:00', zone = '') => {
      const date = new Date(`${day}T${time}${zone}`);
      // JavaScript takes 31 February for a day in March. The API refuses it.
      return !Number.isNaN(date.getTime()) && new Date(day).toISOString().startsWith(day) ? '@' + date.toISOString() : typed;
    });
}

// Where a range makes no sense, 06:30 is a time of today.
export const singlePlaceOf = text => placeOf(text.trim().replace(/^(?=\d\d:\d\d(:\d\d)?$)/, '@').replace(/^@?(?=\d:\d\d$)/, '@0'));
export const TIME_HELP = 'a time such as 06:30 (today), 2026-12-25 18:00 or @-1h (an hour ago)';

export const clockTime = ms => new Date(ms).toLocaleTimeString('en-GB');

// Control characters are escaped, because a terminal would act on them when the command is pasted.
export function shellWord(word) {
  const text = String(word), escape = c => c === '\n' ? '\\n' : '\\u' + c.charCodeAt(0).toString(16).padStart(4, '0');
  if (/^[\w@%+=:,./-]+$/.test(text)) return text;
  return /\p{Cc}/u.test(text) ? `$'${text.replace(/[\p{Cc}'\\]/gu, escape)}'` : `'${text.replaceAll("'", "'\\''")}'`;
}

// Kafka's protocol writes a member's address with a slash in front.
export const hostName = host => host?.replace(/^\//, '') ?? '–';

// Words that are empty or false are left out.
export const pessoa = (...words) => ['pessoa', ...words.flat(Infinity).filter(word => word || word === 0).map(shellWord)].join(' ');

// Indents the tokens of a JSON text without parsing its numbers, so 64-bit integers stay exact. Null if it is not JSON.
export function indentJson(text) {
  const tokens = text.match(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s{}[\],:"]+|"/g) ?? [];
  const scalar = /^(".*"|-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?|true|false|null)$/s;
  const closers = [], pieces = [];
  const newLine = () => '\n' + '  '.repeat(closers.length);
  if (tokens[0] !== '{' && tokens[0] !== '[') return null;
  for (const [i, token] of tokens.entries()) {
    const previous = tokens[i - 1], afterOpener = previous === '{' || previous === '[';
    if (closers.length > 100 || (i > 0 && closers.length === 0)) return null;
    if (token === '}' || token === ']') {
      if (closers.pop() !== token || previous === ',' || previous === ':') return null;
      pieces.push({text: (afterOpener ? '' : newLine()) + token});
    } else if (token === ',' || token === ':') {
      pieces.push({text: token === ',' ? ',' + newLine() : ': '});
    } else {
      if (i > 0 && !afterOpener && previous !== ',' && previous !== ':') return null;
      if (afterOpener) pieces.push({text: newLine()});
      if (token === '{' || token === '[') closers.push(token === '{' ? '}' : ']');
      else if (!scalar.test(token)) return null;
      pieces.push({text: token, kind: tokens[i + 1] === ':' ? 'name' : token[0] === '"' ? 'string' : scalar.test(token) ? 'literal' : null});
    }
  }
  return closers.length === 0 ? pieces : null;
}

export function hexDump(data) {
  const lines = [];
  for (let at = 0; at < data.length; at += 16) {
    const row = [...data.subarray(at, at + 16)];
    const digits = row.map(byte => byte.toString(16).padStart(2, '0')).join(' ').padEnd(47);
    const text = row.map(byte => byte >= 32 && byte < 127 ? String.fromCharCode(byte) : '.').join('');
    lines.push(`${at.toString(16).padStart(8, '0')}  ${digits}  ${text}`);
  }
  return lines.join('\n');
}
