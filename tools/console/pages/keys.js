// The tab of a topic with index.keys: one key's newest record, its history, and a conditional append.
import {get, path, request} from './api.js';
import {h, update} from './dom.js';
import {dateTime, pessoa} from './format.js';
import {inline} from './record.js';
import {button, card, commandLine, field, formDialog, input, link, notice, problem, table, toast} from './widgets.js';

const HISTORY_SHOWN = 100;

const appendToKey = (topic, key, newest, done) => formDialog({
  title: 'Append if unchanged', action: 'Append',
  fields: [h('p', `The record is stored only if the key is still ${newest ? 'at offset ' + newest.offset : 'absent'}.`), field('Value', input('value'))],
  command: () => pessoa('produce', topic, '--key=' + key, newest ? ['--if-offset', newest.offset] : '--if-absent'),
  async submit({value}) {
    const headers = newest ? {'If-Match': newest.tag} : {'If-None-Match': '*'};
    await request('POST', path`topics/${topic}/keys/${key}`, {body: {value}, headers});
    toast('The record is stored');
    done();
  },
});

async function readNewest(route, signal) {
  try {
    const response = await request('GET', route, {query: {decode: true}, signal});
    return {...await response.json(), tag: response.headers.get('ETag')};
  } catch (error) {
    if (error.answer?.error.name === 'not_found') return null;
    throw error;
  }
}

export function keysTab(page, topic) {
  const found = h('div.stack'), key = input('key', {value: page.query.key ?? '', required: true});
  async function show(name, from = 0) {
    const route = path`topics/${topic}/keys/${name}`;
    try {
      const newest = await readNewest(route, page.signal);
      const {records, next, more, mayLackRecords} = await get(route + '/history', {from, limit: HISTORY_SHOWN, decode: true}, page.signal);
      update(found,
        card('Newest record', !page.session.readOnly && button('Append if unchanged', () => appendToKey(topic, name, newest, () => show(name))),
          h('p.placeholder', newest ? [`Offset ${newest.offset}: `, inline(newest.value)] : 'The key has no record, or is deleted.')),
        mayLackRecords && notice('warn', 'The history may be incomplete', 'Retention, a deletion, compaction or a loss may have removed records.'),
        records.length > 0 && card('History', more && button('Newer', () => show(name, next), 'small'), table({
          '>Offset': [each => link(path`topics/${topic}?partition=${each.partition}&offset=${each.offset}`, each.offset), each => each.offset],
          'Time': each => dateTime(each.timestamp),
          'Value': each => inline(each.value),
        }, records)),
        commandLine(pessoa('get', topic, '--all', name.startsWith('-') && '--', name)));
    } catch (error) {
      if (!page.signal.aborted) update(found, problem(error));
    }
  }
  function lookUp(event) {
    event.preventDefault();
    page.setQuery({...page.query, key: key.value});
    show(key.value);
  }
  if (key.value) show(key.value);
  return [h('form.row', {onsubmit: lookUp}, field('Key', key), h('button.primary', {type: 'submit'}, 'Look up')), found];
}
