// Topics that `pessoa mirror` copies from another cluster: their state and their lag.
import {get, path} from './api.js';
import {h} from './dom.js';
import {BY_OFFSETS, clockTime, count, dateTime, plural, seconds, sum} from './format.js';
import {pager, skipOf} from './topics.js';
import {badge, card, commandLine, empty, heading, link, live, notice, stat, stats, table} from './widgets.js';

const PAGE_SIZE = 50;

// The gravest first.
const TONES = {stopped: 'bad', stale: 'bad', incomplete: 'warn', copying: 'good'};
const STATES = Object.keys(TONES);
const STALE_REASON = "no mirror has reported for a minute: check that 'pessoa mirror run' is running";

const largest = numbers => numbers.reduce((a, b) => Math.max(a, b), 0);
const reasonOf = partition => [partition.reason, partition.stale && partition.reportedMs !== null && STALE_REASON].filter(Boolean).join('; ');

// Of some partitions. Their lag is unknown while one has no report.
function summarize(partitions) {
  const isKnown = partitions.every(each => each.lag !== null);
  const state = STATES.find(name => partitions.some(each => each.state === name));
  return {
    state,
    partitions: partitions.length,
    troubled: partitions.filter(each => each.state !== 'copying').length,
    reason: reasonOf(partitions.find(each => each.state === state)),
    source: partitions.find(each => each.source)?.source,
    lag: isKnown ? sum(partitions.map(each => each.lag)) : null,
    lagSeconds: isKnown ? largest(partitions.map(each => each.lagSeconds)) : null,
  };
}

function summarizeTopics(partitions) {
  const byTopic = new Map();
  for (const each of partitions) (byTopic.get(each.topic) ?? byTopic.set(each.topic, []).get(each.topic)).push(each);
  return [...byTopic].map(([topic, own]) => ({topic, ...summarize(own)}));
}

const stateBadge = ({state}) => badge(state, TONES[state]);
const mirrorLink = topic => link(path`mirrors/${topic}`, topic);

const progressColumns = reason => ({
  'State': [row => [stateBadge(row), h('small.block.reason', reason(row))], row => STATES.indexOf(row.state)],
  '>Lag': row => count(row.lag),
  '>Behind by': [row => seconds(row.lagSeconds), row => row.lagSeconds],
});

function summaryStats(partitions) {
  const all = summarize(partitions), lastKnown = partitions.some(each => each.stale || each.state === 'stopped');
  const reportedMs = all.lag === null ? null : partitions.reduce((oldest, each) => Math.min(oldest, each.reportedMs), Infinity);
  return stats(
    stat('State', all.state, all.troubled ? `${count(all.troubled)} of ${plural(all.partitions, 'partition')} not copying`
      : plural(all.partitions, 'partition'), all.troubled ? TONES[all.state] : ''),
    stat('Lag', count(all.lag), all.lag === null ? 'a partition has no report' : lastKnown ? 'last known' : BY_OFFSETS),
    stat('Behind by', seconds(all.lagSeconds), 'since the copy last had all records'),
    stat('Reported at', reportedMs === null ? '–' : clockTime(reportedMs), reportedMs !== null && dateTime(reportedMs).split(' ')[0]));
}

function pagedTable(page, columns, rows, refresh) {
  const skip = skipOf(page);
  const goTo = next => {
    page.setQuery({skip: next});
    refresh();
  };
  return card(null, null, table(columns, rows, {slice: [skip, skip + PAGE_SIZE]}),
    (rows.length > PAGE_SIZE || skip > 0) && pager(skip, PAGE_SIZE, rows.length, goTo));
}

const leftOutNotice = ({leftOut}) => leftOut.length > 0 && notice('warn', 'Some topics, settings or groups are not copied', leftOut);

export function mirrorsPage(page) {
  const list = live(page.signal, async () => {
    const status = await get('mirrors', {}, page.signal);
    if (status.partitions.length === 0) {
      return card(null, null, empty('mirrors', 'No topic is being mirrored',
        'A mirror copies topics from Kafka or another cluster, at the same offsets.', 'pessoa mirror run --from HOST:9092'));
    }
    const columns = {
      'Topic': row => mirrorLink(row.topic),
      'Source': row => h('div.clip.key', h('code', row.source ?? '–')),
      '>Partitions': row => count(row.partitions),
      ...progressColumns(row => row.reason),
    };
    return [summaryStats(status.partitions), leftOutNotice(status), pagedTable(page, columns, summarizeTopics(status.partitions), list.refresh),
      commandLine('pessoa mirror status')];
  }, 3000);
  return [heading('Mirrors', 'Copies of the topics of another cluster, until they are promoted'), list];
}

export function mirrorPage(page) {
  const [topic] = page.names;
  const list = live(page.signal, async () => {
    const {partitions} = await get('mirrors', {topic}, page.signal);
    if (partitions.length === 0) return card(null, null, empty('mirrors', 'This topic is not being mirrored', 'It was promoted, or never was a mirror.'));
    const columns = {
      'Partition': row => link(path`topics/${topic}?partition=${row.partition}`, row.partition),
      '>Position': row => count(row.position),
      '>End of the source': row => count(row.sourceEnd),
      ...progressColumns(reasonOf),
    };
    return [summaryStats(partitions), pagedTable(page, columns, partitions, list.refresh), commandLine('pessoa mirror status')];
  }, 3000);
  return [heading([link('mirrors', 'Mirrors'), h('i', ' / '), topic], null, h('a.button', {href: path`#/topics/${topic}`}, 'Records')), list];
}

// For the page of a topic that is not promoted. A user may be allowed to read it, but not the mirror's reports.
export async function mirrorNotice(topic, signal) {
  const {partitions = [], message} = await get('mirrors', {topic}, signal).catch(error => error);
  const all = partitions.length > 0 && summarize(partitions);
  const lag = all && all.lag !== null ? `, with a lag of ${plural(all.lag, 'record')} and ${seconds(all.lagSeconds)}` : '';
  return notice(all && all.troubled ? TONES[all.state] : '', ['This topic is a ', link(path`mirrors/${topic}`, 'mirror'), all?.source && ` of ${all.source}`],
    "It can be read, but takes records only after 'pessoa mirror promote'.",
    all ? `It is ${all.state}${lag}${all.reason && `: ${all.reason}`}.` : message ? `Its state is unknown: ${message}` : []);
}
