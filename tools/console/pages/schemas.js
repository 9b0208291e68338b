// The subjects of the cluster's schema registry, and the text of each version.
import {get, path, withQuery} from './api.js';
import {h} from './dom.js';
import {count, pessoa, plural} from './format.js';
import {jsonView} from './record.js';
import {pager, skipOf} from './topics.js';
import {badge, card, commandLine, copyButton, empty, heading, input, link, live, notice, select, stat, stats, table} from './widgets.js';

const PAGE_SIZE = 50, INTERVAL_MS = 5000;
const FORMATS = {AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON Schema'};

const subjectLink = (name, version, text = name) => link(withQuery(path`schemas/${name}`, {version}), text);
const guardedTopic = ({name, guardedTopic: topic}) => [link(path`topics/${topic}`, topic), badge(name.endsWith('-key') ? 'keys' : 'values')];

const COLUMNS = {
  'Subject': subject => subjectLink(subject.name, subject.version),
  'Format': subject => FORMATS[subject.type],
  '>Versions': subject => count(subject.versions.length),
  '>Newest id': subject => subject.latestId,
  'Compatibility': subject => subject.compatibility,
  'Mode': subject => subject.mode === 'READWRITE' ? subject.mode : badge(subject.mode, 'warn'),
  'Required by topic': subject => subject.guardedTopic ? guardedTopic(subject) : '–',
};

function noSubjects({search, id}) {
  if (id) return empty('schemas', `No subject has schema ${id}`, 'Its version was deleted, or it belongs to another registry.');
  if (search) return empty('schemas', 'No subject matches', 'Change the filter.');
  return empty('schemas', 'No schemas yet', 'Serializers register theirs with pessoa registry. Or add one from a file.',
    pessoa('schema', 'add', 'orders-value', 'order.avsc'));
}

export function schemasPage(page) {
  const change = values => {
    page.setQuery({...page.query, skip: 0, ...values});
    list.refresh();
  };
  const list = live(page.signal, async () => {
    const {search = '', id} = page.query, skip = skipOf(page), {subjects, usesOtherRegistry} = await get('subjects', {id}, page.signal);
    const matching = subjects.filter(({name}) => name.toLowerCase().includes(search.toLowerCase()));
    return [
      usesOtherRegistry && notice('', 'This console decodes and encodes with another registry',
        "The ids in records may belong to that registry. This page shows the cluster's own schemas."),
      card(id && `Subjects with schema ${id}`, id && link('schemas', 'Show all'), matching.length === 0 ? noSubjects(page.query)
        : [table(COLUMNS, matching, {slice: [skip, skip + PAGE_SIZE]}), pager(skip, PAGE_SIZE, matching.length, next => change({skip: next}))]),
    ];
  }, INTERVAL_MS);
  return [heading('Schemas', 'Avro, Protobuf and JSON Schema, by subject'),
    h('div.toolbar', input('search', {type: 'search', placeholder: 'Filter by name', 'aria-label': 'Filter by name', value: page.query.search,
      oninput: ({target}) => change({search: target.value})})), list];
}

const referencesCard = references => card('References', null, table({
  'Name': each => h('code', each.name),
  'Subject': each => subjectLink(each.subject, each.version),
  '>Version': each => each.version,
}, references));

export function subjectPage(page) {
  const name = page.names[0];
  const content = live(page.signal, async () => {
    const subject = await get(path`subjects/${name}`, {version: page.query.version}, page.signal);
    const {type, versions, version, id, schema, references, compatibility, mode} = subject, [level, transitive] = compatibility.split('_');
    const choice = select('version', versions.toReversed().map(number => [number, `Version ${number}`]), String(version));
    choice.ariaLabel = 'Version';
    choice.onchange = ({target}) => location.hash = '#/' + withQuery(path`schemas/${name}`, {version: target.value});
    return [
      stats(stat('Format', FORMATS[type], plural(versions.length, 'version')),
        stat('Compatibility', level, level !== 'NONE' && (transitive ? 'transitive: with all versions' : 'with the newest version')),
        stat('Mode', mode, mode === 'READONLY' && 'changes are refused'),
        stat('Required by topic', subject.guardedTopic ? link(path`topics/${subject.guardedTopic}`, subject.guardedTopic) : '–',
          subject.guardedTopic && `for its ${name.endsWith('-key') ? 'keys' : 'values'}`)),
      card(`Schema ${id}`, [choice, copyButton(schema)], h('div.viewer.schema', h('pre', {tabindex: 0}, jsonView(schema) ?? schema))),
      references.length > 0 && referencesCard(references),
      commandLine(pessoa('schema', 'show', '--version', version, name.startsWith('-') && '--', name))];
  }, INTERVAL_MS);
  return [heading([link('schemas', 'Schemas'), h('i', ' / '), name]), content];
}
