// Queues: their lag, their records by state, and the retry of their dead letters.
import {dryRun, get, path, send} from './api.js';
import {detailedList} from './detailed_list.js';
import {h, update} from './dom.js';
import {BY_OFFSETS, count, dateTime, pessoa, plural, recordCount} from './format.js';
import {lineChart} from './line_chart.js';
import {pager, skipOf} from './topics.js';
import {badge, button, card, commandLine, confirmDeletion, detailPage, empty, formDialog, heading, link, live, noneYet, notice, openDialog, previewDialog,
  stat, stats, table, toast} from './widgets.js';

const PAGE_SIZE = 100, DEAD_JOBS_SHOWN = 25;
const LETTER_TOPIC = 'errors.deadletterqueue.topic.name';

const lagOf = ({lag, lagExact}) => recordCount(lag, lagExact);
const topicNames = ({topics, hiddenTopics}) =>
  h('div.clip.key', topics.join(', '), hiddenTopics > 0 && badge(`${hiddenTopics} hidden and not counted`, 'warn'));
const recordLink = (topic, partition, offset, text) => link(path`topics/${topic}?partition=${partition}&offset=${offset}`, text);
// A name that begins with a dash would be taken for a flag.
const queueCommand = (verb, name, ...flags) => pessoa('queue', verb, flags, name.startsWith('-') && '--', name);

// `numbersOf` gives those of a row, or nothing while they are unknown.
const numberColumns = (titles, numbersOf) => ({
  '>Lag': [row => numbersOf(row) ? h('b', lagOf(numbersOf(row))) : '–', row => numbersOf(row)?.lag],
  ...Object.fromEntries(titles.map(title => ['>' + title, row => count(numbersOf(row)?.[title.toLowerCase()])])),
});

export const queuesPage = page => [
  heading('Queues', 'Hand each record to one of many workers, until it is accepted or dead'),
  detailedList(page, {
    route: 'queues', key: 'name',
    columns: detailsOf => ({
      'Queue': ({name}) => link(path`queues/${name}`, name),
      'Topics': queue => detailsOf(queue) ? topicNames(detailsOf(queue)) : '–',
      ...numberColumns(['Held', 'Delayed', 'Dead', 'Expired', 'Workers'], detailsOf),
    }),
    noMatch: () => empty('queues', 'No queue matches', 'Try a shorter part of its name.'),
    none: () => noneYet(page.session, 'queues', 'queues', 'A queue appears when it is created, or gets its first worker.', 'pessoa queue work mail --from jobs -- ./send'),
  })];

function showRetry({letterTopic, retried, expired, foreign, left}) {
  const done = `${plural(retried, 'record')} put back`;
  if (expired.length === 0 && foreign === 0 && left === 0) return toast(retried ? done : 'There was no dead letter to put back');
  openDialog('Not all letters were put back', '', h('div.stack', h('p', done + '.'),
    left > 0 && notice('warn', `${plural(left, 'letter')} left`, 'A retry ends after a few seconds, and needs room in the queue. Let workers run, and retry again.'),
    foreign > 0 && notice('warn', `${plural(foreign, 'letter')} skipped`, 'They belong to a deleted topic, or to an earlier queue with this name.'),
    expired.length > 0 && [
      notice('warn', `${plural(expired.length, 'letter')} expired`, 'Their records are gone, and a later retry will not list them again. If a letter has a copy, you can produce that.'),
      h('div.card.limited', table({
        '>Letter': each => h('a', {href: path`#/topics/${letterTopic}?partition=0&offset=${each.letter}`, target: '_blank'}, each.letter),
        'Topic': each => each.topic, '>Partition': each => each.partition, '>Offset': each => each.offset,
      }, expired))]));
}

const showDiscard = ({discarded, left}) => toast(`${plural(discarded, 'dead job')} discarded` + (left > 0 ? `, ${count(left)} left: discard again` : ''));
const DISCARD_HELP = 'A discarded job no longer counts as dead, and no retry runs it. Its letter stays in its topic.';

// `verb` is that of the route.
async function previewAllLetters(name, verb, effect) {
  const {left, more, apply} = await dryRun('POST', path`queues/${name}/${verb}`, {});
  if (left === 0) return {content: notice('', 'No dead job has a letter now')};
  return {apply, content: notice('warn', `This ${effect} ${more ? 'the oldest ' : ''}${plural(left, 'dead job')}`,
    more ? 'Repeat it for the others, or use the command.' : 'Jobs that die from now on stay dead.')};
}

const retryLetters = (name, refresh) => previewDialog({
  title: 'Retry the dead letters', action: 'Retry',
  fields: h('p', 'The records of the dead letters are delivered again, with a new count of deliveries. Each letter is put back only once, and stays in its topic.'),
  command: () => queueCommand('retry', name),
  preview: () => previewAllLetters(name, 'retry', 'retries'),
  done(answer) {
    showRetry(answer);
    refresh();
  },
});

const discardLetters = (name, refresh) => previewDialog({
  title: 'Discard the dead jobs', action: 'Discard', danger: true, fields: h('p', DISCARD_HELP),
  command: () => queueCommand('discard', name, '--all'),
  preview: () => previewAllLetters(name, 'discard', 'discards'),
  done(answer) {
    showDiscard(answer);
    refresh();
  },
});

const retryLetter = (name, {letter, topic, partition, offset}, done) => formDialog({
  title: `Retry letter ${letter}`, action: 'Retry',
  fields: h('p', `The record at offset ${offset} in partition ${partition} of ${topic} is delivered again. A later retry of all letters does not repeat it.`),
  command: () => queueCommand('retry', name, '--letter', letter),
  submit: () => send('POST', path`queues/${name}/retry`, {letters: [letter]}).then(showRetry).finally(done),
});

const discardLetter = (name, letter, done) => formDialog({
  title: `Discard letter ${letter}`, action: 'Discard', danger: true, fields: h('p', DISCARD_HELP),
  command: () => queueCommand('discard', name, '--letter', letter),
  submit: () => send('POST', path`queues/${name}/discard`, {letters: [letter]}).then(showDiscard).finally(done),
});

const deleteQueue = name => confirmDeletion({
  title: 'Delete the queue', name, warning: 'This deletes the progress and the settings of the queue. Its topics and dead letters stay.',
  command: () => queueCommand('delete', name, '--yes'),
  async submit() {
    await send('DELETE', path`queues/${name}`);
    toast(`Queue ${name} is deleted`);
    location.hash = '#/queues';
  },
});

function queueStats(queue) {
  const alarm = number => number > 0 ? 'warn' : '';
  return stats(
    stat('Lag', lagOf(queue), queue.lag === null ? 'not known in every partition' : queue.lagExact ? 'records not yet finished' : BY_OFFSETS),
    stat('Workers', count(queue.workers), `on ${plural(queue.topics.length + queue.hiddenTopics, 'topic')}`),
    stat('Held', count(queue.held), 'by workers now'),
    stat('Delayed', count(queue.delayed), 'wait for another delivery'),
    queue.scheduled > 0 && stat('Scheduled', count(queue.scheduled), `the next for ${dateTime(queue.nextDueMs)}`),
    stat('Ready', count(queue.ready), 'read, and not delivered yet'),
    stat('Dying', count(queue.dying), 'wait for their dead letters'),
    stat('Dead', count(queue.dead), 'and not put back', alarm(queue.dead)),
    stat('Expired', count(queue.expired), 'removed before they were finished', alarm(queue.expired)));
}

// Listing reads the dead-letter topic, so a list is reused until that topic or the count of dead jobs changes.
function deadJobSource(page, name) {
  let known = null;
  return {
    forget: () => known = null,
    async read(queue) {
      if (!queue.config[LETTER_TOPIC] || queue.dead === 0) return known = null;
      try {
        const from = Number(page.query.letter) || 0, {id, partitions: [log]} = await get(path`topics/${queue.config[LETTER_TOPIC]}`, {}, page.signal);
        const key = [id, log.logStart, log.highWatermark, queue.dead, from].join();
        if (known?.key !== key) known = {...await get(path`queues/${name}/dead`, {from, limit: DEAD_JOBS_SHOWN}, page.signal), from, key};
        return known;
      } catch (error) {
        return {error};
      }
    },
  };
}

function deadJobs(page, name, {error, letterTopic, jobs, next, dead, from}, refresh) {
  if (error) return notice('warn', 'The dead jobs cannot be listed', error.message);
  const goTo = letter => {
    page.setQuery({...page.query, letter});
    refresh();
  };
  return [
    jobs.length > 0 && h('div.dead-jobs', table({
      '>Letter': [job => recordLink(letterTopic, 0, job.letter, job.letter), job => job.letter],
      'Record': job => [recordLink(job.topic, job.partition, job.offset, `${job.topic}-${job.partition} at ${job.offset}`), ' ',
        job.valueStart != null && h('div.clip.key', h('code', job.valueStart))],
      'Died': [job => [dateTime(job.diedMs).replace(/\.\d+$/, ''), h('small.block', `at delivery ${job.deliveries}`)], job => job.diedMs],
      'Reason': job => h('pre', job.reason),
      '': job => !page.session.readOnly && [button('Retry this', () => retryLetter(name, job, refresh), 'small'), ' ',
        button('Discard', () => discardLetter(name, job.letter, refresh), 'small')],
    }, jobs)),
    from === 0 && next === null && dead > jobs.length && h('p.placeholder', `${plural(dead - jobs.length, 'dead record')} without a letter in this topic.`),
    (from > 0 || next !== null) && h('footer.pager', from > 0 && button('Oldest', () => goTo(0), 'small'), next !== null && button('Newer', () => goTo(next), 'small'))];
}

function lettersCard(page, queue, found, refresh) {
  const topic = queue.config[LETTER_TOPIC];
  return card('Dead jobs', topic && !page.session.readOnly && h('div',
    queue.dead > 0 && button('Discard all', () => discardLetters(queue.name, refresh)), ' ',
    button('Retry all', () => retryLetters(queue.name, refresh), 'primary')),
    found && deadJobs(page, queue.name, found, refresh),
    h('p.placeholder', topic ? [queue.dead === 0 && 'No job is dead now. ', 'All letters, also the retried ones, are in the topic ', link(path`topics/${topic}`, topic), '.']
      : 'The queue has no dead-letter topic, so its dead records are only counted.'));
}

function queuePartitions(page, {partitions}, refresh) {
  const skip = skipOf(page);
  const goTo = next => {
    page.setQuery({...page.query, skip: next});
    refresh();
  };
  return card('Partitions', null, partitions.length === 0 ? h('p.placeholder', 'The queue has no topic to show.') : table({
    'Topic': each => recordLink(each.topic, each.partition, Math.max(each.start ?? each.next ?? 0, each.logStart ?? 0), each.topic),
    '>Partition': each => each.partition,
    '>Start': each => count(each.start),
    '>End': each => count(each.logEnd),
    ...numberColumns(['Ready', 'Delayed', 'Held', 'Dying', 'Dead', 'Expired'], each => each),
  }, partitions, {slice: [skip, skip + PAGE_SIZE]}), partitions.length > PAGE_SIZE && pager(skip, PAGE_SIZE, partitions.length, goTo));
}

const queueSettings = ({config, chosenConfig}) => card('Settings', null, table({
  'Setting': ([name]) => h('code', name),
  'Value in force': ([name, value]) => [value === '' ? '–' : h('code', value), Object.hasOwn(chosenConfig, name) && badge('set', 'info')],
}, Object.entries(config)));

export function queuePage(page) {
  const {names: [name], session, signal} = page;
  const chart = lineChart('queue ' + name, 'Lag in records', signal), tables = h('div.stack');
  const dead = deadJobSource(page, name);
  const refreshDead = () => {
    dead.forget();
    summary.refresh();
  };
  const summary = live(signal, async () => {
    const queue = await get(path`queues/${name}`, {}, signal);
    chart.add(queue.lag);
    update(tables, queuePartitions(page, queue, summary.refresh), queueSettings(queue), commandLine(queueCommand('describe', name)));
    return [queueStats(queue),
      queue.hiddenTopics > 0 && notice('warn', 'The numbers are incomplete', `They lack ${plural(queue.hiddenTopics, 'topic')} that you may not describe.`),
      queue.letterRefusal && notice('warn', 'Dead jobs get no letters, and stay dying', `${queue.letterRefusal}; ${queue.letterRemedy}`),
      lettersCard(page, queue, await dead.read(queue), refreshDead)];
  });
  return detailPage(
    heading([link('queues', 'Queues'), h('i', ' / '), name], null, !session.readOnly && button('Delete', () => deleteQueue(name), 'caution')),
    summary, card('Lag over time', h('small', 'sampled while this page is open'), chart), tables);
}
