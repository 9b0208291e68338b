// Health, nodes, and the rate of writes.
import {get, path} from './api.js';
import {h, update} from './dom.js';
import {count, plural, sum} from './format.js';
import {lineChart} from './line_chart.js';
import {badge, card, commandLine, heading, link, live, notice, stat, stats, table} from './widgets.js';

// By topic, highest first. Only topics that are in both samples count.
function ratesBetween(before, after) {
  return Object.entries(after.endOffsets).filter(([name]) => Object.hasOwn(before.endOffsets, name))
    .map(([name, end]) => ({name, rate: Math.round(Math.max(0, end - before.endOffsets[name]) * 1000 / (after.time - before.time))}))
    .sort((a, b) => b.rate - a.rate);
}

// A user may be allowed to see topics, but not the health of the cluster.
function unlessDenied(error) {
  if (error.status !== 403) throw error;
  return {denial: error.message};
}

function healthNotice(health) {
  if (health.denial) return notice('', 'The health of the cluster is hidden', health.denial);
  if (!health.healthy) return notice('bad', 'The cluster is unhealthy', health.reasons, health.notes);
  return notice('good', 'The cluster is healthy', 'It has a controller, and every partition has a leader and all its replicas in sync.', health.notes);
}

const nodeTable = cluster => table({
  'Node': node => [h('b', `Node ${node.id}`), node.id === cluster.controller && badge('controller')],
  'State': node => [node.state, ...node.marks].map(mark => badge(mark)),
  'Address': node => h('code', node.rpc ?? '–'),
  'Kafka': node => h('code', node.kafka ?? 'off'),
  'Rack': node => node.rack ?? '–',
  'Voter': node => node.voter ? 'yes' : 'no',
  '>Leaders': node => count(node.leaders),
  '>Replicas': node => count(node.replicas),
}, cluster.nodes);

function busiestTopics(rates) {
  const busy = rates.filter(topic => topic.rate > 0).slice(0, 5);
  if (busy.length === 0) return h('p.placeholder', 'No topic is being written.');
  return h('ul.ranking', busy.map(({name, rate}) =>
    h('li', link(path`topics/${name}`, name), h('span', `${count(rate)}/s`), h('progress', {value: rate, max: busy[0].rate, 'aria-label': name}))));
}

export function overviewPage({signal}) {
  const chart = lineChart('throughput', 'Records per second', signal);
  const identity = h('span', '\u00a0'), coverage = h('small'), nodes = h('div');
  let sample, rates;
  const busiest = live(signal, async () => {
    const next = {...await get('throughput', {}, signal), time: performance.now()};
    if (sample) chart.add(sum((rates = ratesBetween(sample, next)).map(topic => topic.rate)));
    sample = next;
    update(coverage, next.sampledPartitions < next.partitions && `in ${count(next.sampledPartitions)} of ${plural(next.partitions, 'partition')}`);
    return rates ? busiestTopics(rates) : h('p.placeholder', 'Measuring…');
  }, 1000);
  const summary = live(signal, async () => {
    const [cluster, health] = await Promise.all([get('cluster', {}, signal), get('health', {}, signal).catch(unlessDenied)]);
    const up = cluster.nodes.filter(node => node.state === 'up').length;
    update(identity, 'Cluster ', h('code', cluster.clusterId));
    update(nodes, card('Nodes', cluster.stale && badge('stale view', 'warn'), nodeTable(cluster)));
    return [healthNotice(health), stats(
      stat('Nodes up', `${up} of ${cluster.nodes.length}`, cluster.stale ? 'no controller' : `node ${cluster.controller} is the controller`,
        up < cluster.nodes.length ? 'bad' : ''),
      stat('Topics', count(sample?.topics), sample && plural(sample.partitions, 'partition')),
      stat('Records per second', count(rates && sum(rates.map(topic => topic.rate))), 'written'),
      stat('Under-replicated', count(health.underReplicated), `${count(health.leaderless)} without a leader`,
        health.leaderless ? 'bad' : health.underReplicated ? 'warn' : ''))];
  }, 1000);
  return [heading('Overview', identity), summary,
    h('div.columns', card('Records per second', coverage, chart), card('Busiest topics', null, busiest)),
    nodes, commandLine('pessoa cluster health && pessoa cluster info')];
}
