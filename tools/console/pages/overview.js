// The status report, nodes, and the rate of writes.
import {get, path} from './api.js';
import {h, update} from './dom.js';
import {bytes, count, plural, sum} from './format.js';
import {lineChart} from './line_chart.js';
import {statusCard} from './status.js';
import {badge, card, commandLine, heading, link, live, stat, stats, table} from './widgets.js';

// By topic, highest first. Only topics that are in both samples count.
function ratesBetween(before, after) {
  return Object.entries(after.endOffsets).filter(([name]) => Object.hasOwn(before.endOffsets, name))
    .map(([name, end]) => ({name, rate: Math.round(Math.max(0, end - before.endOffsets[name]) * 1000 / (after.time - before.time))}))
    .sort((a, b) => b.rate - a.rate);
}

// A user may be allowed to see topics, but not the health of the cluster.
function unlessDenied(error) {
  if (error.status !== 403) throw error;
  return {};
}

const bytesOn = (disk, node) => disk && (disk.nodes.find(each => each.id === node.id)?.bytes ?? 0);

const nodeTable = (cluster, disk) => table({
  'Node': node => [h('b', `Node ${node.id}`), node.id === cluster.controller && badge('controller')],
  'State': node => [node.state, ...node.marks].map(mark => badge(mark)),
  'Address': node => h('code', node.rpc ?? '–'),
  'Kafka': node => h('code', node.kafka ?? 'off'),
  'Rack': node => node.rack ?? '–',
  'Voter': node => node.voter ? 'yes' : 'no',
  '>Leaders': node => count(node.leaders),
  '>Replicas': node => count(node.replicas),
  '>On disk, estimated': [node => bytes(bytesOn(disk, node)), node => bytesOn(disk, node)],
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
  let sample, rates, disk, reasons;
  const status = live(signal, async () => statusCard(await get('status', {}, signal)), 5000);
  // It asks every partition, and so less often than the rest.
  const diskNote = live(signal, async () => {
    disk = await get('disk', {}, signal);
    return h('small', "On disk, estimated: a node's replicas of the topics that you may see, each with the size of its leader's log. ",
      'Free space is in the metric ', h('code', 'pessoa_storage_disk_free_bytes'), '. ',
      disk.unmeasuredPartitions > 0 && h('b', `The sums lack ${plural(disk.unmeasuredPartitions, 'partition')}.`));
  }, 15000);
  diskNote.classList.add('optional');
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
    update(nodes, card('Nodes', cluster.stale && badge('stale view', 'warn'), nodeTable(cluster, disk)));
    // Health is cheap to ask for, so its changes bring the next report forward.
    if (reasons !== undefined && reasons !== health.reasons?.length) status.refresh();
    reasons = health.reasons?.length;
    return stats(
      stat('Nodes up', `${up} of ${cluster.nodes.length}`, cluster.stale ? 'no controller' : `node ${cluster.controller} is the controller`,
        up < cluster.nodes.length ? 'bad' : ''),
      stat('Topics', count(sample?.topics), sample && `${plural(sample.partitions, 'partition')}, and ${count(sample.internalPartitions)} internal`),
      stat('Records per second', count(rates && sum(rates.map(topic => topic.rate))), 'written'),
      stat('Under-replicated', count(health.underReplicated),
        `${sample ? `of ${plural(sample.partitions + sample.internalPartitions, 'partition')}; ` : ''}${count(health.leaderless)} without a leader`,
        health.leaderless ? 'bad' : health.underReplicated ? 'warn' : ''));
  }, 1000);
  return [heading('Overview', identity), summary, status,
    h('div.columns', card('Records per second', coverage, chart), card('Busiest topics', null, busiest)),
    nodes, diskNote, commandLine('pessoa status; pessoa cluster info')];
}
