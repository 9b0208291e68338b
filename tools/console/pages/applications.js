// Transactions, stream applications and connectors.
import {get, path} from './api.js';
import {h} from './dom.js';
import {bytes, count, dateTime, duration, hostName, pessoa, plural} from './format.js';
import {badge, card, commandLine, empty, heading, link, live, table} from './widgets.js';

const TRANSACTIONS_MAX = 500;

export const transactionsPage = ({signal}) => [
  heading('Transactions', 'An open transaction holds up the readers of its partitions'),
  live(signal, async () => {
    const {transactions} = await get('transactions', {}, signal);
    if (transactions.length === 0) {
      return card(null, null, empty('transactions', 'No transactional producers', 'A producer with a transactional.id appears here.', 'pessoa txn list'));
    }
    const oldestOpenFirst = transactions.sort((a, b) => (a.started ?? Number.MAX_VALUE) - (b.started ?? Number.MAX_VALUE));
    return [card(plural(transactions.length, 'transactional id'), transactions.length > TRANSACTIONS_MAX && h('small', `the first ${TRANSACTIONS_MAX} are shown`),
      table({
        'Id': each => h('b', each.id),
        'State': each => badge(each.state),
        '>Open for': each => duration(each.started && Math.max(0, Date.now() - each.started)),
        '>Timeout': each => duration(each.timeoutMs),
        '>Producer': each => each.producerId,
        '>Epoch': each => each.producerEpoch,
      }, oldestOpenFirst.slice(0, TRANSACTIONS_MAX))), commandLine('pessoa txn list')];
  })];

const topicChips = names => names.length ? names.map(name => h('span.chip', link(path`topics/${name}`, name))) : h('span.muted', 'no topic');
const owner = task => task.owner ? h('code', task.owner) : h('span.muted', 'none');

const applicationCard = ({application, state, workers, stages}) => card([application, badge(workers ? state : 'stopped')], h('small', plural(workers, 'worker')),
  stages.map((stage, i) => [
    h('div.flow', topicChips(stage.inputs), h('i', '→'), h('b', `Stage ${i + 1}`), h('i', '→'), topicChips(stage.outputs)),
    table({'Task': task => task.partition, 'Worker': owner, 'Host': task => hostName(task.host), '>Lag': task => count(task.lag)}, stage.tasks)]),
  commandLine(pessoa('streams', 'describe', application)));

export const streamsPage = ({signal}) => [
  heading('Streams', 'Applications that filter, aggregate and join records, exactly once'),
  live(signal, async () => {
    const {applications} = await get('streams', {}, signal);
    return applications.length ? applications.map(applicationCard) : card(null, null,
      empty('streams', 'No stream applications', 'An application appears here after its first run.', 'pessoa streams run tally --from orders --count n --to totals'));
  })];

const lastError = error => error ? [error.message, h('small.block', error.remedy), h('small.block', dateTime(error.time))] : '–';

const connectorCard = ({name, type, workers, tasks}) => card([name, badge(type || 'not started')], h('small', plural(workers, 'worker')),
  table({
    'Task': task => task.task,
    'State': task => badge(task.state),
    'Worker': owner,
    '>Lag': task => task.lag === null ? bytes(task.gauges.lag_bytes) : count(task.lag),
    'Last error': task => lastError(task.lastError),
  }, tasks), commandLine(pessoa('connect', 'status', name)));

export const connectorsPage = ({signal}) => [
  heading('Connectors', 'Move records from and to files, databases and other systems'),
  live(signal, async () => {
    const {connectors} = await get('connectors', {}, signal);
    return connectors.length ? connectors.map(connectorCard) : card(null, null,
      empty('connectors', 'No connectors', 'A connector appears here after its first run.', 'pessoa connect run connectors.toml'));
  })];
