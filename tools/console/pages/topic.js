// One topic: its records, columns, partitions, consumers and settings.
import {dryRun, get, path, send} from './api.js';
import {columnsTab} from './columns.js';
import {h} from './dom.js';
import {BY_OFFSETS, TIME_HELP, bytes, count, pessoa, plural, recordCount, recordsText, singlePlaceOf, sum} from './format.js';
import {consumersTab} from './groups.js';
import {keysTab} from './keys.js';
import {mirrorNotice} from './mirrors.js';
import {importRecords, produceRecord} from './produce.js';
import {recordsTab} from './records.js';
import {isMirrored, numberOrNothing, pager, skipOf} from './topics.js';
import {badge, button, card, confirmDeletion, detailPage, field, formDialog, heading, input, link, live, notice, previewDialog, stat, stats, table, toast} from './widgets.js';

const PAGE_SIZE = 100;

function deleteTopic({name, id}) {
  confirmDeletion({
    title: 'Delete the topic', name, warning: 'This deletes the topic and all its records. It cannot be undone.',
    command: () => pessoa('topic', 'delete', name, '--yes'),
    async submit() {
      await send('DELETE', path`topics/${name}`, undefined, {id});
      toast(`Topic ${name} is deleted`);
      location.hash = '#/topics';
    },
  });
}

function purgeTopic(name, refresh) {
  const route = path`topics/${name}/records`;
  previewDialog({
    title: 'Delete records', action: 'Delete', danger: true,
    fields: [h('p', 'This deletes the older records of every partition. The topic and its settings stay.'),
      field('Before', input('before', {value: 'end', required: true}), `end for all records, an offset, or ${TIME_HELP}`)],
    command: ({before}) => `curl -X DELETE '${location.origin}/api/v1/${route}?${new URLSearchParams({before: singlePlaceOf(before)})}'`,
    async preview({before}) {
      const {records, recordsExact, partitions, apply} = await dryRun('DELETE', route, {}, {before: singlePlaceOf(before)});
      if (records === 0) return {content: notice('', 'This deletes 0 records', 'No record lies before that place.')};
      const amount = recordsText(records, recordsExact);
      return {name, apply: () => apply().then(() => amount), content: [notice('warn', `This deletes ${amount}`, 'It cannot be undone.'),
        h('div.card.limited', table({'>Partition': each => each.index, '>New start': each => count(each.logStart)}, partitions))]};
    },
    done(amount) {
      toast(`Deleted ${amount}`);
      refresh();
    },
  });
}

function resizeTopic(topic, done) {
  formDialog({
    title: 'Resize the topic', action: 'Apply',
    fields: h('div.row',
      field('Partitions', input('partitions', {type: 'number', min: topic.partitions.length, placeholder: topic.partitions.length}),
        'With more partitions, some keys move'),
      field('Replicas', input('replicas', {type: 'number', min: 1, placeholder: topic.wantedReplicas}), 'They are copied in the background')),
    command: ({partitions, replicas}) => pessoa('topic', 'alter', topic.name, partitions && ['-p', partitions], replicas && ['-r', replicas]),
    submit: ({partitions, replicas}) =>
      send('PATCH', path`topics/${topic.name}`, {partitions: numberOrNothing(partitions), replicas: numberOrNothing(replicas)}).then(done),
  });
}

const editSetting = (name, setting, done) => previewDialog({
  title: setting.name, action: 'Save', done,
  fields: [h('p', setting.about), field('Value', input('value', {value: setting.value}), 'Leave it empty to restore the default')],
  command: ({value}) => pessoa('topic', 'alter', name, '-c', `${setting.name}=${value}`),
  async preview({value}) {
    const {changes, records, recordsExact, apply} = await dryRun('PATCH', path`topics/${name}`, {config: {[setting.name]: value}});
    return {apply, name: records > 0 && name, content: [
      changes.map(each => h('p', h('code', each.name), ' goes from ', h('code', each.old || 'nothing'), ' to ', h('code', each.new || 'nothing'), '.')),
      records > 0 && notice('warn', `This deletes ${recordsText(records, recordsExact)}`, 'Others follow as the setting applies to them. It cannot be undone.')]};
  },
});

const known = number => number < 0 ? null : number;
const evictedOf = partitions => sum(partitions.map(p => (p.localStart ?? p.logStart) - p.logStart));

function partitionsTab(page, topic, refresh) {
  const skip = skipOf(page);
  const goTo = next => {
    page.setQuery({skip: next});
    refresh();
  };
  return card('Partitions', !page.session.readOnly && button('Resize', () => resizeTopic(topic, refresh), 'small'), table({
    'Partition': p => link(path`topics/${topic.name}?partition=${p.index}`, p.index),
    'Leader': p => p.leader < 0 ? badge('none', 'bad') : `Node ${p.leader}`,
    'Replicas': p => [p.replicas.map(id => p.isr.includes(id) ? badge(String(id), 'good') : badge(`${id} out of sync`, 'warn')), p.pinned && badge('pinned')],
    '>Epoch': p => count(known(p.epoch)),
    '>Start': p => count(known(p.logStart)),
    ...evictedOf(topic.partitions) > 0 && {'>Local start': p => count(known(p.localStart ?? p.logStart))},
    '>High watermark': p => count(known(p.highWatermark)),
    '>Size': [p => bytes(p.logStart < 0 ? null : p.bytes), p => p.logStart < 0 ? null : p.bytes],
  }, topic.partitions, {slice: [skip, skip + PAGE_SIZE]}), topic.partitions.length > PAGE_SIZE && pager(skip, PAGE_SIZE, topic.partitions.length, goTo));
}

function settingsTab(page, topic, refresh) {
  const writable = !page.session.readOnly;
  return [
    card('Settings', null, table({
      'Setting': setting => [h('code', setting.name), h('small.block', setting.about)],
      'Value': setting => [h('code', setting.value), setting.isSet && badge('set', 'info')],
      '>': setting => writable && button('Edit', () => editSetting(topic.name, setting, refresh), 'quiet.small', {'aria-label': `Edit ${setting.name}`}),
    }, topic.settings)),
    writable && card('Delete', [button('Delete records', () => purgeTopic(topic.name, refresh), 'caution'),
      button('Delete topic', () => deleteTopic(topic), 'caution')])];
}

function topicStats({name: topic, partitions, wantedReplicas, settings, records, recordsExact, owner}) {
  const setting = name => settings.find(each => each.name === name)?.value;
  const complete = partitions.every(p => p.logStart >= 0), lagging = partitions.filter(p => p.isr.length < p.replicas.length).length;
  const replicas = partitions.reduce((least, p) => Math.min(least, p.replicas.length), Infinity);
  const replication = replicas < wantedReplicas ? `${plural(replicas, 'replica')} of ${wantedReplicas} wanted` : `replication factor ${wantedReplicas}`;
  return stats(
    stat('Records', recordCount(records, recordsExact), complete && (recordsExact ? 'that can be read' : BY_OFFSETS)),
    stat('Size', bytes(complete ? sum(partitions.map(p => p.bytes)) : null),
      complete && `${bytes(sum(partitions.map(p => p.bytes * p.replicas.length)))} on disk with all replicas, estimated`),
    evictedOf(partitions) > 0 && stat('Evicted records', recordCount(complete ? evictedOf(partitions) : null, false),
      ['not in the size; only in the ', link(path`bucket/${topic}`, 'bucket')]),
    stat('Partitions', count(partitions.length), lagging ? `${lagging} under-replicated` : replication, lagging ? 'warn' : ''),
    owner && stat('Owner', owner, 'other writers are refused'),
    stat('Retention', setting('retention.ms'), `policy: ${setting('cleanup.policy')}`));
}

// Counting reads records with the viewer's rights and quota. So it is repeated only if the log has changed, and not at all once it
// has failed to give an exact count.
function topicLoader(name, signal) {
  let counted;
  const extent = topic => topic.partitions.map(p => `${p.logStart}-${p.highWatermark}`).join();
  return async () => {
    const topic = counted && await get(path`topics/${name}`, {}, signal);
    if (!topic || topic.id !== counted.id || (counted.recordsExact && extent(topic) !== extent(counted))) {
      return counted = await get(path`topics/${name}`, {count: true}, signal);
    }
    if (counted.recordsExact) return {...topic, records: counted.records, recordsExact: true};
    const complete = topic.partitions.every(p => p.logStart >= 0);
    return {...topic, records: complete ? sum(topic.partitions.map(p => p.highWatermark - p.logStart)) : null, recordsExact: false};
  };
}

export function topicPage(page) {
  const name = page.names[0], tab = ['keys', 'columns', 'partitions', 'consumers', 'settings'].includes(page.names[1]) ? page.names[1] : 'records';
  const details = {partitions: partitionsTab, settings: settingsTab}[tab];
  const titles = ({config}) => ['Records', config['index.keys'] === 'true' && 'Keys', 'Columns', 'Partitions', 'Consumers', 'Settings'].filter(Boolean);
  const tabs = topic => h('nav.tabs', {'aria-label': 'Parts of the topic'}, titles(topic).map(title =>
    h('a', {href: path`#/topics/${name}/${title.toLowerCase()}`, 'aria-current': title.toLowerCase() === tab && 'page'}, title)));
  const holder = h('div', tab === 'consumers' && consumersTab(name, page.signal), tab === 'columns' && columnsTab(name, page.signal),
    tab === 'keys' && keysTab(page, name));
  const loadTopic = topicLoader(name, page.signal);
  let records, recordsOf;
  const summary = live(page.signal, async () => {
    const topic = await loadTopic();
    if (tab === 'records' && recordsOf !== topic.id) {
      records?.stop();
      holder.replaceChildren(records = recordsTab(page, topic));
      recordsOf = topic.id;
    }
    records?.setTopic(topic);
    const mirror = isMirrored(topic) && await mirrorNotice(name, page.signal);
    return [mirror, topicStats(topic), tabs(topic), details?.(page, topic, summary.refresh)];
  }, 3000);
  const produced = () => {
    summary.refresh();
    records?.refresh();
  };
  return detailPage(
    heading([link('topics', 'Topics'), h('i', ' / '), name], null, !page.session.readOnly
      && [button('Import', () => importRecords(name, produced)), button('Produce', () => produceRecord(name, produced), 'primary')]),
    summary, holder);
}
