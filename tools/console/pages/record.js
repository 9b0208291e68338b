// One whole record, as text, JSON or hex.
import {ApiError, get, path} from './api.js';
import {h, update} from './dom.js';
import {bytes, dateTime, hexDump, indentJson, pessoa} from './format.js';
import {resendRecord} from './produce.js';
import {badge, button, commandLine, copyButton, link, loading, notice, openDialog, problem, table} from './widgets.js';

// More would stall the browser; the download has all.
const SHOWN_BYTES_MAX = 256 << 10, COLOURED_PIECES_MAX = 20000, HEADERS_MAX = 200;

const toBytes = data => typeof data === 'string' ? new TextEncoder().encode(data) : Uint8Array.from(atob(data.base64), c => c.charCodeAt(0));
const hexBytes = data => [...data].map(byte => byte.toString(16).padStart(2, '0')).join(' ');

// A key, value or header on one line.
export function inline(data, length = 300) {
  if (data === null) return h('span.muted', 'null');
  if (data === '') return h('span.muted', 'empty');
  if (typeof data === 'string') return h('code', data.length > length ? data.slice(0, length) + '…' : data);
  const start = toBytes({base64: data.base64.slice(0, 32)});
  return [badge('binary'), h('code', hexBytes(start), data.base64.length > 32 && '…')];
}

// The 'key' or the 'value' on one line, behind the id of its schema.
export function inlinePart(record, part) {
  const id = record[part + 'SchemaId'], error = record[part + 'Error'], data = record[part];
  if (!error) return [id && h('span.badge.info', {title: `Decoded with schema ${id}`}, `#${id}`), inline(data)];
  const start = toBytes(typeof data === 'string' ? data.slice(0, 32) : {base64: data.base64.slice(0, 44)});
  return [h('span.badge.warn', {title: error}, 'not decoded'), h('code', hexBytes(start.subarray(0, 24)), start.length > 24 && '…')];
}

function download(data, name) {
  const href = URL.createObjectURL(new Blob([data], {type: 'application/octet-stream'}));
  h('a', {href, download: name}).click();
  setTimeout(() => URL.revokeObjectURL(href), 10e3);
}

// Indented and coloured. Null if it is not JSON.
export function jsonView(text) {
  const pieces = indentJson(text);
  return pieces && (pieces.length > COLOURED_PIECES_MAX ? pieces.map(piece => piece.text).join('')
    : pieces.map(({text, kind}) => kind ? h('span.' + kind, text) : text));
}

// `part` is 'key' or 'value'. Hex and Download have the stored bytes, and the other views the decoded text.
function viewer(title, part, stored, decoded, fileName) {
  if (stored[part] === null) return h('section.viewer', h('header', h('h3', title), inline(null)));
  const data = decoded[part], id = decoded[part + 'SchemaId'], error = decoded[part + 'Error'], isText = typeof data === 'string' && !error;
  const raw = toBytes(stored[part]), readable = id || decoded[part + 'SchemaGuid'] ? toBytes(data) : raw;
  const isJson = isText && readable.length <= SHOWN_BYTES_MAX && indentJson(data) !== null;
  const views = {
    ...isJson && {JSON: () => jsonView(data)},
    ...isText && {Text: () => new TextDecoder('utf-8', {ignoreBOM: true}).decode(readable.subarray(0, SHOWN_BYTES_MAX))},
    Hex: () => hexDump(raw.subarray(0, SHOWN_BYTES_MAX)),
  };
  const box = h('section.viewer');
  const size = view => [bytes(raw.length), readable !== raw && view !== 'Hex' && `, decoded ${bytes(readable.length)}`,
    (view === 'Hex' ? raw : readable).length > SHOWN_BYTES_MAX && `, of which ${bytes(SHOWN_BYTES_MAX)} are shown`];
  const show = view => update(box,
    h('header', h('h3', title), h('small', id && [link(`schemas?id=${id}`, `Schema ${id}`), ', '], size(view)),
      h('div.segments', Object.keys(views).map(name => button(name, () => show(name), 'small', {'aria-pressed': String(name === view)}))),
      isText && copyButton(data), button('Download', () => download(raw, fileName), 'quiet.small')),
    error && notice('warn', 'It cannot be decoded', error),
    h(view === 'Hex' ? 'pre.hex' : 'pre', {tabindex: 0}, views[view]()));
  show(Object.keys(views)[0]);
  return box;
}

// A decoded record's whole value.
export function wholeValue(record) {
  const {value, valueSchemaId: id, valueError: error} = record;
  if (typeof value !== 'string' || value === '' || error) return inlinePart(record, 'value');
  return h('section.viewer', id && h('header', h('small', link(`schemas?id=${id}`, `Schema ${id}`))), h('pre', {tabindex: 0}, jsonView(value) ?? value));
}

const hasSchema = record => Boolean(record.keySchemaId || record.valueSchemaId || record.keySchemaGuid || record.valueSchemaGuid);
export const isDecoded = record => hasSchema(record) && !record.keyError && !record.valueError;

export async function showRecord(page, {topic, partition, offset}, resent) {
  const body = h('div.stack', loading()), range = `${offset}:${offset + 1}`, stem = `${topic}-${partition}-${offset}`;
  openDialog(`Partition ${partition}, offset ${offset}`, 'drawer', body);
  try {
    const read = async decode => (await get(path`topics/${topic}/records`, {partition, offset: range, decode}, page.signal)).records[0];
    const decoded = await read(true), record = decoded && hasSchema(decoded) ? await read(false) : decoded;
    if (!record) throw new ApiError(404, {message: 'The record is gone', hint: 'retention or compaction has removed it'});
    body.replaceChildren(h('div.stack',
      h('div.toolbar', h('span.muted.grow', dateTime(record.timestamp)), !page.session.readOnly && button('Send again', () => resendRecord(record, resent))),
      viewer('Key', 'key', record, decoded, stem + '.key'), viewer('Value', 'value', record, decoded, stem + '.value'),
      record.headers.length > 0 && h('div.card', table({'Header': each => inline(each.key), 'Value': each => inline(each.value, 4096)},
        record.headers.slice(0, HEADERS_MAX))),
      record.headers.length > HEADERS_MAX && h('small', `The command shows all ${record.headers.length} headers.`),
      commandLine(pessoa('consume', topic, '-p', partition, '-o', range, '-f', 'json', isDecoded(decoded) && '--decode'))));
  } catch (error) {
    update(body, problem(error));
  }
}
