// The bucket: what is uploaded, what waits, and why.
import {get, path} from './api.js';
import {h} from './dom.js';
import {BY_OFFSETS, bytes, count, duration, pessoa, plural, sum} from './format.js';
import {pager, skipOf} from './topics.js';
import {badge, card, commandLine, empty, heading, link, live, notice, stat, stats, table} from './widgets.js';

const PAGE_SIZE = 50;

const TONES = {
  good: ['ready', 'current', 'uploading'],
  bad: ['failing', 'stuck', 'unknown', 'no_catalog', 'shared', 'restoring', 'no_bucket'],
  warn: ['waiting', 'unconfirmed', 'no_permit'],
};
const stateBadge = ({state}) => badge(state, Object.keys(TONES).find(tone => TONES[tone].includes(state)) ?? '');
// A node that waits is held up, but partitions wait in every interval.
const uploadBadge = row => row.state === 'waiting' ? badge(row.state, '') : stateBadge(row);

const lackText = ({kind, name, node, waitingMs, reason}) => [kind.replace('_', ' '), name && ` ${name}`, node !== null && ` at node ${node}`,
  waitingMs !== null && `, for ${duration(waitingMs)}`, `: ${reason}`].filter(Boolean).join('');

// Unknown while a leader has not answered.
const total = (rows, name) => rows.some(row => row[name] === null) ? null : sum(rows.map(row => row[name]));

const uploadColumns = {
  '>Objects': row => count(row.objects),
  '>Uploaded': [row => bytes(row.bucketBytes), row => row.bucketBytes],
  '>Waiting': [row => [bytes(row.waitingBytes), row.waitingMs !== null && h('small.block', `for ${duration(row.waitingMs)}`)], row => row.waitingBytes],
  'State': [row => [uploadBadge(row), row.damage && badge('damaged', 'bad'), h('small.block.reason', row.reason)], row => row.state],
};

const nodeTable = nodes => table({
  'Node': node => h('b', `Node ${node.id}`),
  'State': stateBadge,
  'May upload': node => node.error ? '–' : node.mayUpload ? 'yes' : 'no',
  'May evict': node => node.error ? '–' : node.mayEvict ? 'yes' : 'no',
  'May delete': node => node.error ? '–' : node.hasPermit ? 'yes' : node.state === 'ready' ? 'not yet' : 'no',
  '>Memory': [node => bytes(node.error ? null : node.memoryBytes), node => node.memoryBytes],
}, nodes);

function summary({bucket, archive, problems, topics, folders, otherArchives, rehearsal, waiting, leftOut}) {
  const others = [...folders.map(id => `Folder ${id} belongs to no topic of this cluster.`),
    ...otherArchives.map(id => `Archive ${id} is not this cluster's, and another cluster may use it.`)];
  return [
    h('p', h('code', bucket), archive && [', archive ', h('code', archive)]),
    problems.length > 0 && notice('bad', 'The bucket needs attention', problems),
    rehearsal && notice('', 'This cluster rehearses a restore', ['It only reads the archive, and what is written to it stays on its disks.']),
    waiting.length > 0 && notice('', 'Still to be saved', waiting.map(lackText)),
    leftOut.length > 0 && notice('', 'A restore would lack', leftOut.map(lackText)),
    others.length > 0 && notice('', 'The bucket has other folders', others, "'pessoa bucket purge ID' deletes one."),
    stats(stat('Uploaded', bytes(total(topics, 'bucketBytes')), plural(total(topics, 'objects'), 'object')),
      stat('Evicted records', count(total(topics, 'evictedRecords')), BY_OFFSETS),
      stat('Waiting', bytes(total(topics, 'waitingBytes')), 'on the disks only'))];
}

// `rows` takes the table's rows from the status.
function statusView(page, query, columns, rows, footer) {
  const view = live(page.signal, async () => {
    const status = await get('bucket', query, page.signal), skip = skipOf(page);
    if (status.bucket === null) {
      return card(null, null, empty('bucket', 'This cluster has no bucket', 'With one, old records leave the disks and stay readable.',
        'pessoa start --data DIR --bucket s3://NAME/PREFIX'));
    }
    const goTo = next => {
      page.setQuery({skip: next});
      view.refresh();
    };
    return [summary(status),
      card(null, null, table(columns, rows(status), {slice: [skip, skip + PAGE_SIZE]}),
        (rows(status).length > PAGE_SIZE || skip > 0) && pager(skip, PAGE_SIZE, rows(status).length, goTo)),
      footer(status)];
  }, 3000);
  return view;
}

export const bucketPage = page => [
  heading('Bucket', 'Records that are copied to object storage, and then evicted from the disks'),
  statusView(page, {}, {
    'Topic': row => link(path`bucket/${row.topic}`, row.topic),
    '>Partitions': row => count(row.partitions),
    '>Evicted records': row => count(row.evictedRecords),
    ...uploadColumns,
  }, status => status.topics, status => [card('Nodes', null, nodeTable(status.nodes)), commandLine('pessoa bucket')])];

export function bucketTopicPage(page) {
  const [topic] = page.names;
  return [
    heading([link('bucket', 'Bucket'), h('i', ' / '), topic]),
    statusView(page, {topic}, {
      'Partition': row => link(path`topics/${topic}?partition=${row.partition}`, row.partition),
      '>Start': row => count(row.logStart),
      '>Local start': row => count(row.localStart),
      '>Uploaded end': row => count(row.uploadedEnd),
      ...uploadColumns,
    }, status => status.partitions, () => commandLine(pessoa('bucket', '--topic', topic)))];
}
