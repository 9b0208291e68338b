// The tab of a topic with index.keys: one key's newest record, its history, and a conditional append.
import {get, path, request} from './api.js';
import {h, update} from './dom.js';
import {dateTime, pessoa} from './format.js';
import {encodingFlags, encodingOf, produceCommand, valueEncodingFields} from './produce.js';
import {inline, inlinePart, showRecord, wholeValue} from './record.js';
import {button, card, checkbox, commandLine, field, formDialog, input, link, loading, notice, problem, table, toast} from './widgets.js';

const HISTORY_SHOWN = 100;
const VALUE_SCHEMA_HEADER = '__value_schema_id';

// A key as it is typed, or as its topic's schema encodes it. These are two keys for the cluster.
class StoredKey {
  constructor(topic, name, encodeKeys, signal) {
    Object.assign(this, {topic, name, encodeKeys, signal, route: path`topics/${topic}/keys/${name}`, query: {decode: true, encodeKeys}});
  }

  history(from) {
    return get(this.route + '/history', {...this.query, newestFirst: true, from, limit: HISTORY_SHOWN}, this.signal);
  }

  async newest() {
    try {
      const response = await request('GET', this.route, {query: this.query, signal: this.signal});
      return {...await response.json(), tag: response.headers.get('ETag')};
    } catch (error) {
      if (error.answer?.error.name === 'not_found') return null;
      throw error;
    }
  }
}

// How the key's values are encoded: as its last one with a schema, or else as the topic's subject says.
async function findEncoding({topic, signal}, records) {
  const framed = records.find(each => each.valueSchemaId || each.valueSchemaGuid);
  if (!framed) {
    const {description} = await get(path`topics/${topic}/columns`, {}, signal);
    return {encode: Boolean(description?.publisher.endsWith(`subject ${topic}-value`))};
  }
  const {subjects, usesOtherRegistry} = framed.valueSchemaId ? await get('subjects', {id: framed.valueSchemaId}, signal).catch(() => ({})) : {};
  const names = usesOtherRegistry ? [] : subjects?.map(each => each.name) ?? [];
  return {encode: true, subject: names.includes(`${topic}-value`) ? undefined : names[0]};
}

function appendToKey(key, newest, encoding, done) {
  const textOf = record => typeof record?.value === 'string' && !record.valueError ? record.value : '';
  const headersOf = record => record?.headers.filter(each => each.key !== VALUE_SCHEMA_HEADER) ?? [];
  const state = h('div.stack'), value = h('textarea', {name: 'value', rows: 8, required: true, spellcheck: 'false'});
  const original = textOf(newest);
  value.value = original;
  // A text area changes line ends.
  const untouched = value.value;
  const showState = hasChanged => update(state,
    h('p', `The record is stored only if the key is still ${newest ? 'at offset ' + newest.offset : 'absent'}.`),
    h('div', hasChanged && newest && [h('p', 'Its value is now:'), wholeValue(newest)]),
    h('div.stack', headersOf(newest).length > 0 && [checkbox('keepHeaders', 'Keep its headers', {checked: true}),
      h('div.card.limited', table({'Header': each => inline(each.key), 'Value': each => inline(each.value)}, headersOf(newest)))]));
  const recordOf = values => ({value: value.value === untouched ? original : value.value, headers: values.keepHeaders && headersOf(newest)});
  showState(false);
  formDialog({
    title: 'Append if unchanged', action: 'Append',
    fields: [field('Value', value), valueEncodingFields(key.topic, encoding), state],
    command: values => produceCommand(key.topic, {key: key.name, ...recordOf(values)},
      ['--key=' + key.name, newest ? ['--if-offset', newest.offset] : '--if-absent', encodingFlags({...values, encodeKeys: key.encodeKeys})]),
    async submit(values) {
      try {
        await request('POST', key.route, {body: recordOf(values), query: encodingOf({...values, encodeKeys: key.encodeKeys}),
          headers: newest ? {'If-Match': newest.tag} : {'If-None-Match': '*'}});
      } catch (error) {
        if (error.status !== 412) throw error;
        newest = await key.newest();
        showState(true);
        value.dispatchEvent(new Event('input', {bubbles: true}));
        done();
        throw {message: 'Somebody else has changed the key, so nothing was stored', hint: 'compare your value with the new one, and append again'};
      }
      toast('The record is stored');
      done();
    },
  });
}

// `latest` is the first page of the history.
function keyView(page, key, latest, title) {
  const {topic, name} = key, box = h('div.stack', loading());
  // `starts` has the highest offset of each page behind the first, up to the one that is shown.
  async function show(starts = [], known) {
    try {
      const [newest, {records, next, more, mayLackRecords}] = await Promise.all([key.newest(), known ?? key.history(starts.at(-1))]);
      const append = () => findEncoding(key, newest ? [newest, ...records] : records)
        .then(encoding => appendToKey(key, newest, encoding, show), error => toast(error.message, 'bad'));
      update(box,
        card(title, !page.session.readOnly && button('Append if unchanged', append),
          newest ? h('div.report', h('p', `Offset ${newest.offset}, at ${dateTime(newest.timestamp)}`), wholeValue(newest))
            : h('p.placeholder', 'The key has no record, or is deleted.')),
        mayLackRecords && notice('warn', 'The history may be incomplete', 'Retention, a deletion, compaction or a loss may have removed records.'),
        (records.length > 0 || starts.length > 0) && card('History', [
          starts.length > 0 && button('Newer', () => show(starts.slice(0, -1)), 'small'), more && button('Older', () => show([...starts, next]), 'small')],
        table({
          '>Offset': [each => link(path`topics/${topic}?partition=${each.partition}&offset=${each.offset}`, each.offset), each => each.offset],
          'Time': each => dateTime(each.timestamp),
          'Value': each => h('div.clip.value', inlinePart(each, 'value')),
          '>': each => button('Open', () => showRecord(page, each, show), 'quiet.small', {'aria-label': `Open offset ${each.offset}`}),
        }, records)),
        commandLine(pessoa('get', topic, '--all', key.encodeKeys && '--encode-keys', newest?.valueSchemaId && '--decode', name.startsWith('-') && '--', name)));
    } catch (error) {
      if (!page.signal.aborted) update(box, problem(error));
    }
  }
  show([], latest);
  return box;
}

async function lookUp(page, topic, name) {
  const plain = new StoredKey(topic, name, undefined, page.signal), encoded = new StoredKey(topic, name, 'true', page.signal);
  const [ofPlain, ofEncoded] = await Promise.all([plain.history(), encoded.history().catch(error => ({error}))]);
  const hasPlain = ofPlain.records.length > 0, {error} = ofEncoded;
  // Without the subject TOPIC-key, the status is 404.
  return [
    error && error.status !== 404 && !hasPlain && notice('warn', 'The key was looked up only as it is typed, not as a schema would encode it', error.message),
    !error && (ofEncoded.records.length > 0 || !hasPlain) && keyView(page, encoded, ofEncoded, `Newest record, with the key encoded by ${topic}-key`),
    (error || hasPlain) && keyView(page, plain, ofPlain, error ? 'Newest record' : 'Newest record, with the key as it is typed')];
}

export function keysTab(page, topic) {
  const found = h('div'), key = input('key', {value: page.query.key ?? '', required: true});
  let newest = 0;
  async function show() {
    const turn = ++newest;
    found.replaceChildren(loading());
    const content = await lookUp(page, topic, key.value).catch(problem);
    if (turn === newest) found.replaceChildren(h('div.stack', content));
  }
  function onsubmit(event) {
    event.preventDefault();
    page.setQuery({...page.query, key: key.value});
    show();
  }
  if (key.value) show();
  return h('div.stack', h('form.filters', {onsubmit}, field('Key', key), h('div.actions', h('button.primary', 'Look up'))), found);
}
