// One whole record, as text, JSON or hex.
import {ApiError, get, path} from './api.js';
import {h, update} from './dom.js';
import {bytes, dateTime, hexDump, indentJson, pessoa} from './format.js';
import {resendRecord} from './produce.js';
import {badge, button, commandLine, copyButton, loading, openDialog, problem, table} from './widgets.js';

// More would stall the browser; the download has all.
const SHOWN_BYTES_MAX = 256 << 10, COLOURED_PIECES_MAX = 20000, HEADERS_MAX = 200;

const toBytes = data => typeof data === 'string' ? new TextEncoder().encode(data) : Uint8Array.from(atob(data.base64), c => c.charCodeAt(0));

// A key, value or header on one line.
export function inline(data, length = 300) {
  if (data === null) return h('span.muted', 'null');
  if (data === '') return h('span.muted', 'empty');
  if (typeof data === 'string') return h('code', data.length > length ? data.slice(0, length) + '…' : data);
  const start = toBytes({base64: data.base64.slice(0, 32)});
  return [badge('binary'), h('code', [...start].map(byte => byte.toString(16).padStart(2, '0')).join(' '), data.base64.length > 32 && '…')];
}

function download(data, name) {
  const href = URL.createObjectURL(new Blob([data], {type: 'application/octet-stream'}));
  h('a', {href, download: name}).click();
  setTimeout(() => URL.revokeObjectURL(href), 10e3);
}

function viewer(title, data, fileName) {
  if (data === null) return h('section.viewer', h('header', h('h3', title), inline(null)));
  const raw = toBytes(data), shown = raw.subarray(0, SHOWN_BYTES_MAX), isText = typeof data === 'string';
  const pieces = isText && shown.length === raw.length ? indentJson(data) : null;
  const views = {
    ...pieces && {JSON: () => pieces.length > COLOURED_PIECES_MAX ? pieces.map(piece => piece.text).join('')
      : pieces.map(({text, kind}) => kind ? h('span.' + kind, text) : text)},
    ...isText && {Text: () => new TextDecoder('utf-8', {ignoreBOM: true}).decode(shown)},
    Hex: () => hexDump(shown),
  };
  const box = h('section.viewer');
  const show = view => update(box,
    h('header', h('h3', title), h('small', bytes(raw.length), shown.length < raw.length && `, of which ${bytes(shown.length)} are shown`),
      h('div.segments', Object.keys(views).map(name => button(name, () => show(name), 'small', {'aria-pressed': String(name === view)}))),
      isText && copyButton(data), button('Download', () => download(raw, fileName), 'quiet.small')),
    h(view === 'Hex' ? 'pre.hex' : 'pre', {tabindex: 0}, views[view]()));
  show(Object.keys(views)[0]);
  return box;
}

export async function showRecord(page, {topic, partition, offset}, resent) {
  const body = h('div.stack', loading()), range = `${offset}:${offset + 1}`, stem = `${topic}-${partition}-${offset}`;
  openDialog(`Partition ${partition}, offset ${offset}`, 'drawer', body);
  try {
    const {records: [record]} = await get(path`topics/${topic}/records`, {partition, offset: range}, page.signal);
    if (!record) throw new ApiError(404, {message: 'The record is gone', hint: 'retention or compaction has removed it'});
    body.replaceChildren(h('div.stack',
      h('div.toolbar', h('span.muted.grow', dateTime(record.timestamp)), !page.session.readOnly && button('Send again', () => resendRecord(record, resent))),
      viewer('Key', record.key, stem + '.key'), viewer('Value', record.value, stem + '.value'),
      record.headers.length > 0 && h('div.card', table({'Header': each => inline(each.key), 'Value': each => inline(each.value, 4096)},
        record.headers.slice(0, HEADERS_MAX))),
      record.headers.length > HEADERS_MAX && h('small', `The command shows all ${record.headers.length} headers.`),
      commandLine(pessoa('consume', topic, '-p', partition, '-o', range, '-f', 'json'))));
  } catch (error) {
    update(body, problem(error));
  }
}
