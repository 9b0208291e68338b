// The records of a topic: seek, search and tail.
import {ApiError, apiUrl, get, jsonLines, path, request} from './api.js';
import {h, update} from './dom.js';
import {bytes, count, dateTime, pessoa, placeOf, plural, shellWord} from './format.js';
import {inlinePart, isDecoded, showRecord} from './record.js';
import {pager} from './topics.js';
import {button, card, commandLine, empty, field, input, link, loading, notice, problem, select, table, valuesOf, withRecordLinks} from './widgets.js';

// A page of the list has ROWS_MAX rows, and a tail keeps only that many.
const ROWS_STEP = 100, ROWS_MAX = 1000, PREVIEW_BYTES = 4096, TAIL_INTERVAL_MS = 500, BLOCKED_SHOWN_MAX = 10;

const newestFirst = (a, b) => b.timestamp - a.timestamp || b.offset - a.offset;

// One reading of the topic. It calls `changed` whenever there is something new to show.
class Reading {
  rows = [];
  found = 0;
  scannedRecords = 0;
  scannedBytes = 0;
  remaining = 0;
  badRecords = 0;
  blocked = []; // partitions in which an open transaction hides records
  remarks = new Set();
  state = 'reading'; // or 'tailing', 'paused' (there is more), 'cancelled', 'done', 'failed'

  constructor(route, query, pageSignal, changed) {
    Object.assign(this, {route, query: {...query, preview: PREVIEW_BYTES}, pageSignal, changed});
  }

  cancel() {
    this.stopper?.abort();
  }

  countBad(number = 0, first) {
    this.badRecords += number;
    this.firstBadRecord ??= first;
  }

  async run(state, work) {
    this.stopper = new AbortController();
    const signal = AbortSignal.any([this.stopper.signal, this.pageSignal]);
    this.state = state;
    this.changed();
    try {
      this.state = await work(signal);
    } catch (error) {
      this.state = signal.aborted ? 'cancelled' : 'failed';
      this.error = error instanceof ApiError ? error : {message: 'The connection to the console has ended'};
    }
    this.changed();
  }

  // Each request is short and returns a cursor, so a search can stop and go on at any time.
  read(wanted, order) {
    return this.run('reading', async signal => {
      for (let found = 0; found < wanted;) {
        const answer = await get(this.route, {...this.query, onDeleted: 'skip', cursor: this.cursor, limit: wanted - found}, signal);
        found += answer.records.length;
        this.rows = [...this.rows, ...answer.records];
        if (order) this.rows.sort(order);
        this.found = this.rows.length;
        this.scannedRecords += answer.scannedRecords;
        this.scannedBytes += answer.scannedBytes;
        this.remaining = answer.remaining;
        this.blocked = answer.blocked;
        this.countBad(answer.badRecords, answer.firstBadRecord);
        [...answer.warnings ?? [], ...answer.notices ?? []].forEach(text => this.remarks.add(text));
        answer.deleted?.forEach(each => this.remarks.add(`The list has ${each.message}.`));
        this.cursor = answer.cursor;
        if (answer.done) return 'done';
        this.changed();
      }
      return 'paused';
    });
  }

  async tail() {
    const timer = setInterval(this.changed, TAIL_INTERVAL_MS);
    await this.run('tailing', async signal => {
      const response = await request('GET', this.route, {query: {...this.query, follow: true, onBadRecord: 'report', onDeleted: 'skip'}, signal});
      this.heldBack = response.headers.get('Pessoa-Blocked');
      for await (const lines of jsonLines(response)) {
        const failure = lines.find(line => line.error), bad = lines.filter(line => line.badRecord);
        if (failure) throw new ApiError(200, failure.error);
        const records = lines.filter(line => !line.badRecord && !line.deleted);
        if (records.length > 0) this.heldBack = null;
        lines.filter(line => line.deleted).forEach(line => this.remarks.add(`The list has ${line.deleted.message}.`));
        this.countBad(bad.length, bad[0]?.badRecord);
        this.found += records.length;
        this.rows = [...records.reverse(), ...this.rows].slice(0, ROWS_MAX);
      }
      return 'done';
    });
    clearInterval(timer);
  }
}

const ownZone = () => Intl.DateTimeFormat().resolvedOptions().timeZone;

// A partition that the topic lacks stays chosen, so that the list says so.
function partitionChoice(partitionCount, chosen) {
  const partitions = Array.from({length: partitionCount}, (_, index) => String(index));
  return select('partition', [['', 'All'], ...partitions, ...chosen && !partitions.includes(chosen) ? [chosen] : []], chosen);
}

function filterForm({offset, partition, key, contains, header, where, timeZone}, partitionCount, actions) {
  return h('form.filters',
    field('From', input('offset', {value: offset, placeholder: 'newest', list: 'offsets', title: 'start, an offset, -N from the end, a time, or FROM:TO'})),
    h('datalist', {id: 'offsets'}, Object.entries({'start': 'the oldest records', '-10': 'the last ten of each partition', '@-1h': 'an hour ago',
      [dateTime(Date.now()).slice(0, 10) + ' 09:00']: 'a time', '100:200': 'a range of offsets'}).map(([value, label]) => h('option', {value, label}))),
    field('Partition', partitionChoice(partitionCount, partition)),
    field('Key', input('key', {value: key, placeholder: 'exact'})),
    field('Contains', input('contains', {value: contains, placeholder: 'in key or value'})),
    field('Header', input('header', {value: header, placeholder: 'name=value'})),
    h('div.wide', field('Where', input('where', {value: where, placeholder: "amount > 100 AND address.land = 'PT'", title: 'An SQL condition on JSON fields'}))),
    timeZone && timeZone !== ownZone() && field('Time zone of Where', input('timeZone', {value: timeZone, placeholder: ownZone()})),
    h('div.actions', actions));
}

function statusText({state, rows, found, scannedRecords, scannedBytes, remaining}, searches, newest) {
  const kept = found > rows.length && h('small', `the newest ${count(rows.length)} are listed`);
  if (state === 'tailing') return [h('span.pulse'), `Live, ${plural(found, 'record')}`, kept];
  const searched = searches && scannedRecords > 0 ? ` in ${count(scannedRecords)} searched (${bytes(scannedBytes)})` : '';
  return [state === 'reading' && h('progress', {value: scannedRecords, max: scannedRecords + remaining || 1, 'aria-label': 'Progress'}),
    `${state === 'cancelled' ? 'Stopped: ' : ''}${plural(found, 'record')}${searched}`, kept,
    newest && rows.length > 0 && h('small', 'the newest of each partition')];
}

function blockedLine({partition, lastStableOffset, endOffset, transactions}) {
  const names = transactions.length ? `the transaction of ${transactions.join(' and ')}` : 'a transaction';
  return `In partition ${partition}, offsets ${lastStableOffset} to ${endOffset - 1} wait for ${names}.`;
}

// Everything that the list lacks.
function omissions({blocked, heldBack, badRecords, firstBadRecord, remarks, rows, query}) {
  const reasons = rows.map(record => record.valueError ?? record.keyError).filter(Boolean);
  return [
    (blocked.length > 0 || Boolean(heldBack)) && notice('warn', 'An open transaction holds records back', heldBack ?? [],
      blocked.slice(0, BLOCKED_SHOWN_MAX).map(blockedLine),
      blocked.length > BLOCKED_SHOWN_MAX ? `Records also wait in ${plural(blocked.length - BLOCKED_SHOWN_MAX, 'other partition')}.` : [],
      h('span', 'They can be read when it has ended. ', link('transactions', 'Show the transactions'))),
    badRecords > 0 && notice('warn', `The ${query.where ? 'condition' : 'search'} failed on ${plural(badRecords, 'bad record')}`,
      'The list and the exports leave such records out.', h('span', 'The first is in ', withRecordLinks(firstBadRecord))),
    reasons.length > 0 && notice('warn', `${plural(reasons.length, 'record')} of the list cannot be decoded`, 'The list shows the bytes.',
      `The first reason: ${reasons[0]}`),
    [...remarks].map(text => notice('warn', text))];
}

function noRecords(reading, topic, isFiltered) {
  if (reading.state === 'reading') return loading();
  if (reading.state === 'failed') return null;
  if (reading.state === 'tailing') return empty('topics', 'Waiting for records', 'They appear here as they are written.');
  if (reading.state === 'cancelled') return empty('topics', 'Nothing found so far', 'Reading was stopped before the end.');
  if (reading.blocked.length > 0) return empty('topics', 'No record to show yet', 'Search again when the transaction has ended.');
  if (reading.badRecords > 0) return empty('topics', 'No record matches, of those that could be read', 'The bad records might.');
  if (isFiltered) return empty('topics', 'No record matches', 'Change the filters, or begin earlier.');
  if (topic.partitions.some(each => each.highWatermark > 0)) {
    return empty('topics', 'No records to read', 'Its records were deleted, or their transactions were aborted.');
  }
  return empty('topics', 'No records yet', 'Write the first one with Produce, or from a terminal.', `echo hello | ${pessoa('produce', topic.name)}`);
}

// The element's refresh() reads again, its stop() ends that, and its setTopic() takes a newer description.
export function recordsTab(page, topic) {
  const route = path`topics/${topic.name}/records`, results = h('div.stack');
  const form = filterForm(page.query, topic.partitions.length, [h('button.primary', 'Search'), button('Tail', () => begin({tail: true}))]);
  let reading, skip = 0, newestWanted; // the last is for each partition

  const recordTable = rows => table({
    'Time': [record => button(dateTime(record.timestamp), null, 'link', {'aria-label': `Open partition ${record.partition}, offset ${record.offset}`}),
      record => record.timestamp],
    '>Partition': record => record.partition,
    '>Offset': record => record.offset,
    'Key': record => h('div.clip.key', inlinePart(record, 'key')),
    'Value': record => h('div.clip.value', inlinePart(record, 'value')),
    '>Size': [record => bytes(record.valueBytes), record => record.valueBytes],
  }, rows, {slice: [skip, skip + ROWS_MAX], rowAttributes: record => ({class: 'clickable', onclick: () => showRecord(page, record, box.refresh)})});

  // How many partitions may have records before the newest ones in `rows`.
  const countWithOlder = rows => [...Map.groupBy(rows, record => record.partition)].filter(([index, own]) =>
    own.length >= newestWanted && own.every(record => record.offset > (topic.partitions[index]?.logStart ?? 0))).length;

  function render(filters, {searches, newest, tail}) {
    const {state, rows} = reading, busy = state === 'reading' || state === 'tailing';
    const canGoOn = newest ? countWithOlder(rows) > 0 : !tail && (state === 'paused' || state === 'cancelled');
    const streamed = {...filters, onBadRecord: 'skip'}, offset = placeOf(page.query.offset ?? ''), decodes = rows.some(isDecoded);
    const exportLink = (label, options) => h('a.button.small.quiet', {href: apiUrl(route, {...streamed, offset, ...options}), download: true,
      title: 'All records that match the filters'}, label);
    const goTo = next => {
      skip = next;
      reading.changed();
    };
    const showMore = async () => {
      if (newest) return begin({more: newestWanted + Math.min(3 * newestWanted, Math.ceil(ROWS_MAX / countWithOlder(rows)))});
      const extended = reading;
      await extended.read(ROWS_STEP);
      if (extended === reading && extended.rows.length > rows.length) goTo(rows.length - rows.length % ROWS_MAX);
    };
    update(results, h('div', state === 'failed' && problem(reading.error)), h('div.stack', omissions(reading)),
      card(statusText(reading, searches, newest), [busy && button(tail ? 'Stop' : 'Cancel', () => reading.cancel(), 'small'),
        exportLink('Export JSON', {format: 'jsonl', decode: searches, keepBytes: searches}),
        decodes && exportLink('Export decoded', {format: 'jsonl'}), exportLink('Export CSV', {format: 'csv'})],
      rows.length ? h('div.records', recordTable(rows)) : noRecords(reading, topic, searches || page.query.offset || page.query.partition),
      rows.length > ROWS_MAX && pager(skip, ROWS_MAX, rows.length, goTo),
      !busy && canGoOn && h('footer.pager', button(state === 'cancelled' ? 'Continue' : 'More', showMore, 'small'))),
      commandLine(searches ? `curl ${shellWord(`${location.origin}/${apiUrl(route, tail ? {...streamed, follow: true} : filters)}`)}`
        : pessoa('consume', topic.name, '-o', filters.offset, filters.partition && ['-p', filters.partition], !tail && '-e', '-f', 'json', decodes && '--decode')));
  }

  function begin({tail, more}) {
    reading?.cancel();
    const values = valuesOf(form), searches = Boolean(values.key || values.contains || values.header || values.where);
    const newest = !values.offset && !searches && !tail;
    const partitionCount = values.partition ? 1 : topic.partitions.length;
    newestWanted = more ?? Math.ceil(ROWS_STEP / partitionCount);
    skip = 0;
    // The URL has times with their zone, so that it means the same in every browser.
    const zoned = {...values, offset: placeOf(values.offset), timeZone: values.where && (values.timeZone || ownZone())};
    const filters = {...zoned, offset: tail ? 'end' : newest ? `-${newestWanted}` : zoned.offset || 'start', decode: true};
    page.setQuery({...zoned, tail});
    const current = reading = new Reading(route, filters, page.signal, () => current === reading && render(filters, {searches, newest, tail}));
    tail ? current.tail() : newest ? current.read(newestWanted * partitionCount + ROWS_MAX, newestFirst) : current.read(ROWS_STEP);
  }

  form.onsubmit = event => {
    event.preventDefault();
    begin({});
  };
  const box = h('div.stack', form, results);
  box.refresh = () => reading.state === 'tailing' || begin({});
  box.stop = () => reading.cancel();
  box.setTopic = fresh => {
    const choice = form.elements.partition;
    if (fresh.partitions.length !== topic.partitions.length) choice.replaceWith(partitionChoice(fresh.partitions.length, choice.value));
    topic = fresh;
  };
  begin({tail: page.query.tail === 'true'});
  return box;
}
