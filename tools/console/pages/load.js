// The traffic and sizes of nodes, topics and partitions.
import {get, path} from './api.js';
import {bytes} from './format.js';
import {badge, card, commandLine, heading, link, live, notice, stat, stats, table} from './widgets.js';

const rate = number => number == null ? bytes(number) : `${bytes(number)}/s`;
const column = (format, valueOf) => [row => format(valueOf(row)), valueOf];
const PRODUCED = column(rate, row => row.load?.produced), CONSUMED = column(rate, row => row.load?.consumed);
const STORED = column(bytes, row => row.load?.storedBytes);

const nodeTable = nodes => table({
  'Node': row => row.node,
  '>Produced': PRODUCED,
  '>Consumed': CONSUMED,
  '>Replicated': column(rate, row => row.load?.replicated),
  '>Total': column(rate, ({load}) => load && load.produced + load.consumed + load.replicated),
  '>Stored': STORED,
  '>Free': column(bytes, row => row.freeBytes),
}, nodes);

const topicTable = topics => table({
  'Topic': [row => link(path`topics/${row.topic}`, row.topic), row => row.topic],
  '>Produced': PRODUCED,
  '>Consumed': CONSUMED,
  '>Stored': STORED,
}, topics);

const partitionTable = partitions => table({
  'Partition': [row => [link(path`topics/${row.topic}/partitions`, `${row.topic}/${row.partition}`), row.tooHeavy ? [' ', badge('too heavy')] : null],
    row => row.topic],
  '>Leader': row => row.leader < 0 ? '–' : row.leader,
  '>Produced': PRODUCED,
  '>Consumed': CONSUMED,
  '>Stored': STORED,
}, partitions);

const traffic = ({load}) => load ? load.produced + load.consumed : 0;

function busiest(label, rows, nameOf) {
  const top = rows.reduce((best, row) => traffic(row) > traffic(best) ? row : best, {});
  return top.load ? stat(label, nameOf(top), `${rate(top.load.produced)} produced, ${rate(top.load.consumed)} consumed`, top.tooHeavy ? 'warn' : '')
    : stat(label, '–', 'no traffic');
}

export const loadPage = ({signal}) => [
  heading('Load', 'Traffic and sizes, as the nodes have last reported them'),
  live(signal, async () => {
    const {nodes, topics, partitions} = await get('load', {}, signal);
    return [
      nodes.filter(row => !row.load).map(({node}) => notice('warn', `Node ${node} has no recent report`, 'The sums lack its part.')),
      stats(busiest('Busiest partition', partitions, row => link(path`topics/${row.topic}/partitions`, `${row.topic}/${row.partition}`)),
        busiest('Busiest topic', topics, row => link(path`topics/${row.topic}`, row.topic)), busiest('Busiest node', nodes, row => `Node ${row.node}`)),
      card('Nodes', null, nodeTable(nodes)),
      topics.length ? card('Heaviest topics', null, topicTable(topics)) : null,
      partitions.length ? card('Heaviest partitions', null, partitionTable(partitions)) : null,
      commandLine('pessoa top -w')];
  }, 2000)];
