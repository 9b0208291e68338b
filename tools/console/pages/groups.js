// Consumer groups: their lag, their members, and a reset of their offsets.
import {dryRun, get, path, send} from './api.js';
import {detailedList} from './detailed_list.js';
import {h, update} from './dom.js';
import {BY_OFFSETS, TIME_HELP, count, hostName, pessoa, plural, recordCount, seconds, singlePlaceOf, sum} from './format.js';
import {lineChart} from './line_chart.js';
import {badge, button, card, confirmDeletion, detailPage, empty, field, heading, input, link, live, noneYet, notice, openDialog, previewDialog, stat, stats,
  table, toast} from './widgets.js';

// A queue is a group without offsets. Its own page has its lag.
const isQueue = group => group.protocolType === 'share';

// Both are null while a partition does not answer.
const totalLag = ({offsets}) => offsets.some(each => each.lag === null) ? null : sum(offsets.map(each => each.lag));
const oldestLag = ({offsets}) => offsets.some(each => each.lagSeconds === null) ? null : Math.max(0, ...offsets.map(each => each.lagSeconds));
const topicsOf = ({offsets}) => [...new Set(offsets.map(each => each.topic))];

// An id that begins with a dash would be taken for a flag.
const groupCommand = (verb, id, ...flags) => pessoa('group', verb, id.startsWith('-') ? [flags, '--', id] : [id, flags]);
const isExact = offsets => offsets.every(each => each.lagExact);
const lagText = (lag, offsets) => recordCount(lag, isExact(offsets));

// `detailsOf` gives a row's members and offsets, or nothing while they are unknown.
function progressColumns(detailsOf) {
  const known = read => group => detailsOf(group) ? read(detailsOf(group)) : null;
  return {
    '>Members': group => count(known(each => each.members.length)(group)),
    '>Lag': [group => known(each => lagText(totalLag(each), each.offsets))(group) ?? '–', known(totalLag)],
    '>Behind by': [group => seconds(known(oldestLag)(group)), known(oldestLag)],
  };
}

const NAME_COLUMNS = {
  'Group': group => link(isQueue(group) ? path`queues/${group.id}` : path`groups/${group.id}`, group.id),
  'State': group => isQueue(group) ? badge('queue', 'info') : badge(group.state),
};

export const consumersTab = (topic, signal) => live(signal, async () => {
  const {groups, queues, uncheckedGroups} = await get(path`topics/${topic}/groups`, {}, signal);
  const warnings = [...new Set(groups.flatMap(group => group.warnings))];
  const named = new Set(groups.map(group => group.id));
  const rows = [...groups, ...queues.filter(({name}) => !named.has(name)).map(({name}) => ({id: name, protocolType: 'share'}))];
  return [
    card(null, null, rows.length ? table({...NAME_COLUMNS, ...progressColumns(group => !isQueue(group) && group)}, rows)
      : empty('groups', 'No group was found for this topic', 'Consumers without a group are not listed.', pessoa('consume', topic, '-g', 'billing'))),
    uncheckedGroups > 0 && notice('warn', 'The list may be incomplete', `${plural(uncheckedGroups, 'group')} could not be checked.`),
    warnings.length > 0 && notice('warn', 'The lag is incomplete', warnings)];
}, 5000);

export const groupsPage = page => [
  heading('Consumer groups', 'Consumers that share the partitions of their topics'),
  detailedList(page, {
    route: 'groups', key: 'id', hasDetails: group => !isQueue(group),
    columns: detailsOf => ({
      ...NAME_COLUMNS,
      'Topics': group => detailsOf(group) ? h('div.clip.key', topicsOf(detailsOf(group)).join(', ')) : '–',
      ...progressColumns(detailsOf),
    }),
    noMatch: () => empty('groups', 'No group matches', 'Try a shorter part of its id.'),
    none: () => noneYet(page.session, 'groups', 'consumer groups', 'A group appears when its first consumer subscribes.', 'pessoa consume orders -g billing'),
  })];

const offsetChanges = (offsets, before, after) => h('div.card.limited', table({
  'Topic': each => each.topic, '>Partition': each => each.partition, ['>' + before]: each => count(each.old), ['>' + after]: each => count(each.new),
  '>Difference': each => (each.difference > 0 ? '+' : '') + count(each.difference),
}, offsets));

const resetOffsets = (id, refresh) => previewDialog({
  title: 'Reset the offsets', action: 'Reset offsets',
  fields: h('div.row', field('To', input('to', {value: 'start', required: true}), `start, end, an offset, -N from the end, or ${TIME_HELP}`),
    field('Topic', input('topic', {placeholder: 'all of the group'}))),
  command: ({to, topic}) => groupCommand('seek', id, '--to', singlePlaceOf(to), topic && ['--topic', topic]),
  async preview({to, topic}) {
    const {offsets, warnings, members, apply} = await dryRun('PUT', path`groups/${id}/offsets`, {to: singlePlaceOf(to), topics: topic ? [topic] : []});
    return {apply, content: [offsetChanges(offsets, 'Now', 'After'), warnings.map(text => notice('warn', text)),
      members > 0 && notice('warn', `The group has ${plural(members, 'member')}`, 'Stop them first, or their commits would overwrite the new offsets.')]};
  },
  done({offsets}) {
    openDialog('The offsets are reset', '', h('div.stack', h('p', 'The former offsets are kept nowhere else.'), offsetChanges(offsets, 'Before', 'Now')));
    refresh();
  },
});

function deleteGroup(id) {
  confirmDeletion({
    title: 'Delete the group', name: id, warning: 'This deletes the committed offsets of the group. The records stay.',
    command: () => groupCommand('delete', id, '--yes'),
    async submit() {
      await send('DELETE', path`groups/${id}`);
      toast(`Group ${id} is deleted`);
      location.hash = '#/groups';
    },
  });
}

function groupTables(group) {
  const owners = new Map(group.members.flatMap(member => member.assignment.map(at => [`${at.topic}/${at.partition}`, member.id])));
  return [
    card('Partitions', null, group.offsets.length === 0 ? h('p.placeholder', 'The group has committed no offsets.') : table({
      'Topic': each => link(path`topics/${each.topic}?partition=${each.partition}&offset=${each.committed < 0 ? 'start' : each.committed}`, each.topic),
      '>Partition': each => each.partition,
      '>Committed': each => count(each.committed < 0 ? null : each.committed),
      '>End': each => count(each.logEnd),
      '>Lag': [each => h('b', lagText(each.lag, [each])), each => each.lag],
      '>Behind by': [each => seconds(each.lagSeconds), each => each.lagSeconds],
      'Member': each => h('div.clip.key', h('code', owners.get(`${each.topic}/${each.partition}`) ?? '–')),
    }, group.offsets)),
    card('Members', null, group.members.length === 0 ? h('p.placeholder', 'No consumer is connected.') : table({
      'Member': each => h('code', each.id), 'Client': each => each.clientId, 'Host': each => hostName(each.host),
      '>Partitions': each => each.assignment.length,
    }, group.members))];
}

export function groupPage({names: [id], session, signal}) {
  const chart = lineChart('group ' + id, 'Lag in records', signal), tables = h('div.stack');
  const summary = live(signal, async () => {
    const group = await get(path`groups/${id}`, {}, signal);
    if (isQueue(group)) return location.replace(path`#/queues/${id}`);
    chart.add(totalLag(group));
    update(tables, groupTables(group));
    return [stats(
      stat('Lag', lagText(totalLag(group), group.offsets), isExact(group.offsets) ? 'records not yet read' : BY_OFFSETS),
      stat('Behind by', seconds(oldestLag(group)), 'age of the oldest of them'),
      stat('Members', count(group.members.length), `${group.members.length ? 'reading' : 'it has offsets in'} ${plural(topicsOf(group).length, 'topic')}`),
      stat('State', group.state.replace(/.*Rebalance/, 'Rebalancing'), `epoch ${group.epoch}`)),
    group.warnings.length > 0 && notice('warn', 'The lag is incomplete', group.warnings)];
  }, 1000);
  return detailPage(
    heading([link('groups', 'Consumer groups'), h('i', ' / '), id], null, !session.readOnly
      && [button('Delete', () => deleteGroup(id), 'caution'), button('Reset offsets', () => resetOffsets(id, summary.refresh), 'primary')]),
    summary, card('Lag over time', h('small', 'sampled while this page is open'), chart), tables);
}
