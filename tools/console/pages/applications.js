// Transactions, stream applications and connectors.
import {get, path, send} from './api.js';
import {h} from './dom.js';
import {BY_OFFSETS, bytes, count, dateTime, duration, hostName, pessoa, plural, recordCount} from './format.js';
import {badge, button, card, commandLine, empty, formDialog, heading, link, live, noneYet, notice, stat, stats, table, toast, withRecordLinks} from './widgets.js';

const TRANSACTIONS_MAX = 500;

const abortTransaction = ({id, started}, done) => formDialog({
  title: 'Abort the transaction', action: 'Abort', danger: true,
  fields: h('p', 'This discards the records and offsets of the transaction that ', h('code', id), ` began at ${dateTime(started)}. Its producer gets an error.`),
  command: () => pessoa('txn', 'abort', id.startsWith('-') ? `--transactional-id=${id}` : id, '--yes'),
  async submit() {
    await send('POST', 'transactions/abort', {id, started});
    toast('The transaction is aborted');
    done();
  },
});

function partitionLinks(partitions) {
  if (!partitions?.length) return partitions ? '–' : 'unknown';
  return [...new Set(partitions.map(at => at.topic))].map(topic => h('div', link(path`topics/${topic}`, topic),
    ` [${partitions.filter(at => at.topic === topic).map(at => at.partition).join(', ')}]`));
}

export function transactionsPage({session, signal}) {
  const openFor = each => each.started && Math.max(0, Date.now() - each.started);
  const list = live(signal, async () => {
    const {transactions} = await get('transactions', {}, signal);
    if (transactions.length === 0) {
      return card(null, null, empty('transactions', 'No transactional producers', 'A producer with a transactional.id appears here, if you may describe that id.', 'pessoa txn list'));
    }
    const oldestOpenFirst = transactions.sort((a, b) => (a.started ?? Number.MAX_VALUE) - (b.started ?? Number.MAX_VALUE));
    return [card(plural(transactions.length, 'transactional id'), transactions.length > TRANSACTIONS_MAX && h('small', `the first ${TRANSACTIONS_MAX} are shown`),
      table({
        'Id': each => h('b', each.id),
        'State': each => badge(each.state),
        'Partitions': each => partitionLinks(each.partitions),
        '>Open for': [each => duration(openFor(each)), openFor],
        '>Timeout': [each => duration(each.timeoutMs), each => each.timeoutMs],
        '>Producer': each => each.producerId,
        '>Epoch': each => each.producerEpoch,
        '>': each => each.state === 'Ongoing' && !session.readOnly && button('Abort', () => abortTransaction(each, list.refresh), 'small.caution'),
      }, oldestOpenFirst, {slice: [0, TRANSACTIONS_MAX]})), commandLine('pessoa txn list')];
  });
  return [heading('Transactions', 'An open transaction holds up the readers of its partitions'), list];
}

const topicChips = names => names.length ? names.map(name => h('span.chip', link(path`topics/${name}`, name))) : h('span.muted', 'no topic');
const owner = task => task.owner ? h('code', task.owner) : h('span.muted', 'none');

const lagOf = task => recordCount(task.lag, task.lagExact);
const boundNote = tasks => tasks.some(task => task.lag > 0 && !task.lagExact) && h('footer.pager', h('small', `≤ means ${BY_OFFSETS}`));

// The most urgent first, with the tone of the badge.
const CONDITIONS = {failed: 'bad', lost: 'bad', stalled: 'bad', restarting: 'warn', unknown: 'warn', running: 'good', stopped: '', inactive: ''};
export const conditionBadge = condition => badge(condition, CONDITIONS[condition]);
const urgency = ({condition}) => Object.keys(CONDITIONS).indexOf(condition);
const latestCause = cause => cause ? h('span', 'The latest case, which may have been resolved since: ', withRecordLinks(cause)) : [];
export const statementText = text => h('pre.statement', text.trimEnd());

export function errorNotice({condition, lastError: {message, remedy, time, past, atStart, endedWorker, statement}}) {
  const event = atStart ? 'A worker could not start' : endedWorker ? 'An error ended a worker' : past ? 'A worker was stalled' : 'A worker keeps trying';
  const details = [h('pre.message', withRecordLinks(message)), !past && remedy && h('p', 'Try: ', remedy),
    statement && [h('p', 'That worker had another statement:'), statementText(statement)]];
  return past ? h('details.past-error', h('summary', `Past error, at ${dateTime(time)}`), h('div.notice', h('strong', event), details))
    : h('div.notice.' + CONDITIONS[condition], h('strong', `${event}, at ${dateTime(time)}`), details);
}

function countTiles(counts) {
  const tile = (label, number, note) => stat(label, count(number), note, number ? 'warn' : '');
  return stats(
    tile('Late records', counts.lateRecords, 'came after their window had closed'),
    tile('Unmatched records', counts.unmatchedRecords, 'found no row in a joined table'),
    tile('Bad records', counts.badRecords, 'skipped, or kept as dead letters'),
    tile('Rows turned bad', counts.badRows, 'after they had been read'),
    tile('Withdrawn results', counts.withdrawnResults, 'could not be computed'));
}

function applicationCard(found) {
  const {application, condition, since, workers, statement, counts, problem, stages} = found;
  const summary = condition === 'stopped' ? `stopped on purpose at ${dateTime(since)}` : plural(workers, 'worker');
  return card([application, conditionBadge(condition)], h('small', summary),
    h('div.report',
      condition === 'lost' && notice('bad', 'A worker was killed or cut off, and none has taken over', 'Start the application again. It goes on from its last commit.'),
      problem && notice('warn', 'Part of this is unknown', problem),
      counts?.missingRows > 0 && notice('warn', `${plural(counts.missingRows, 'row')} left out as bad`, latestCause(counts.missingRowCause)),
      counts?.missingResults > 0 && notice('warn', `${plural(counts.missingResults, 'result')} cannot be computed`, latestCause(counts.missingResultCause)),
      found.lastError && errorNotice(found),
      statement && statementText(statement)),
    counts && countTiles(counts),
    stages.map((stage, i) => [
      h('div.flow', topicChips(stage.inputs), h('i', '→'), h('b', `Stage ${i + 1}`), h('i', '→'), topicChips(stage.outputs)),
      table({'Task': task => task.partition, 'Worker': owner, 'Host': task => hostName(task.host), '>Lag': [lagOf, task => task.lag]}, stage.tasks)]),
    boundNote(stages.flatMap(stage => stage.tasks)),
    commandLine(pessoa('streams', 'describe', application)));
}

export const streamsPage = ({session, signal}) => [
  heading('Streams', 'Applications that filter, aggregate and join records, exactly once'),
  live(signal, async () => {
    const {applications} = await get('streams', {}, signal);
    return applications.length ? applications.sort((a, b) => urgency(a) - urgency(b)).map(applicationCard) : card(null, null,
      noneYet(session, 'streams', 'stream applications', 'An application appears here after its first run.',
        'pessoa sql "INSERT INTO totals SELECT shop, count(*) AS n FROM orders GROUP BY shop"'));
  })];

const lastError = error => error ? h('div.prose', withRecordLinks(error.message), h('small.block', error.remedy), h('small.block', dateTime(error.time))) : '–';

const connectorCard = ({name, type, workers, missingTopics, warnings = [], tasks}) => card([name, badge(type || 'not started')],
  h('small', plural(workers, 'worker')),
  ...warnings.map(warning => notice('warn', 'Its copy may be wrong', warning)),
  ...missingTopics.map(topic => notice('warn', `Its topic ${topic} does not exist`, 'Create it, or take it out of the topics of the sink.')),
  table({
    'Task': task => task.task,
    'State': task => badge(task.state),
    'Worker': owner,
    '>Lag': [task => task.lag === null ? bytes(task.gauges.lag_bytes) : lagOf(task), task => task.lag ?? task.gauges.lag_bytes],
    'Last error': task => lastError(task.lastError),
  }, tasks), boundNote(tasks), commandLine(pessoa('connect', 'status', name)));

export const connectorsPage = ({session, signal}) => [
  heading('Connectors', 'Move records from and to files, databases and other systems'),
  live(signal, async () => {
    const {connectors} = await get('connectors', {}, signal);
    return connectors.length ? connectors.map(connectorCard) : card(null, null,
      noneYet(session, 'connectors', 'connectors', 'A connector appears here after its first run.', 'pessoa connect run connectors.toml'));
  })];
