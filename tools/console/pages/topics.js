// The list of topics, a page at a time.
import {get, path, send} from './api.js';
import {h} from './dom.js';
import {bytes, count, pessoa, plural} from './format.js';
import {badge, button, card, checkbox, empty, field, formDialog, heading, input, isSorted, link, live, noneYet, notice, table, toast} from './widgets.js';

const PAGE_SIZE = 50, SORTED_TOPICS_MAX = 10000;

export const numberOrNothing = text => text ? Number(text) : undefined;

// Lines of NAME=VALUE.
export const parsePairs = text => text.split(/\r?\n/).filter(line => line.trim()).map(line => {
  const at = line.includes('=') ? line.indexOf('=') : line.length;
  return [line.slice(0, at).trim(), line.slice(at + 1).trim()];
});

function createTopic() {
  formDialog({
    title: 'Create a topic', action: 'Create',
    fields: [
      field('Name', input('name', {required: true, maxlength: 249}), 'Letters, digits, dots, hyphens and underscores'),
      h('div.row',
        field('Partitions', input('partitions', {type: 'number', min: 1, placeholder: '1'}), 'One for each consumer of a group'),
        field('Replicas', input('replicas', {type: 'number', min: 1, placeholder: '3'}), 'At most one on each node')),
      field('Settings', h('textarea', {name: 'config', rows: 3, placeholder: 'retention.ms=7d\ncleanup.policy=compact'}), 'One on each line'),
    ],
    command: ({name, partitions, replicas, config}) => pessoa('topic', 'create', name || 'NAME', partitions && ['-p', partitions],
      replicas && ['-r', replicas], parsePairs(config).map(pair => ['-c', pair.join('=')])),
    async submit({name, partitions, replicas, config}) {
      await send('POST', 'topics', {name, partitions: numberOrNothing(partitions), replicas: numberOrNothing(replicas),
        config: Object.fromEntries(parsePairs(config))});
      toast(`Topic ${name} is created`);
      location.hash = path`#/topics/${name}`;
    },
  });
}

export const isMirrored = topic => topic.mirror?.promoted === false;

const replicationBadge = topic => topic.leaderless ? badge(`${topic.leaderless} without a leader`, 'bad')
  : topic.underReplicated ? badge(`${topic.underReplicated} under-replicated`, 'warn') : badge('in sync');

// The footer of a list that shows `size` of `total` rows.
export const pager = (skip, size, total, goTo) => h('footer.pager',
  h('span', `${count(Math.min(skip + 1, total))}–${count(Math.min(skip + size, total))} of ${count(total)}`),
  button('Previous', () => goTo(Math.max(0, skip - size)), 'small', {disabled: skip === 0}),
  button('Next', () => goTo(skip + size), 'small', {disabled: skip + size >= total}));

export const skipOf = page => Math.max(0, parseInt(page.query.skip) || 0);

export function topicsPage(page) {
  const sizes = new Map();
  const change = values => {
    page.setQuery({...page.query, skip: 0, ...values});
    list.refresh();
  };
  const size = (name, format) => [topic => format(sizes.get(topic.id)?.[name]), topic => sizes.get(topic.id)?.[name]];
  const columns = {
    'Name': topic => [link(path`topics/${topic.name}`, topic.name), topic.internal && badge('internal'),
      isMirrored(topic) && badge('mirror', 'info')],
    'Replication': [replicationBadge, topic => -(topic.leaderless * 1e6 + topic.underReplicated)],
    '>Partitions': topic => count(topic.partitions),
    '>Replicas': topic => count(topic.replicas),
    '>Records, at most': size('records', count),
    '>Size': size('bytes', bytes),
    '>On disk, estimated': size('diskBytes', bytes),
  };
  const render = ({topics, total, hidden}, hasAll, isFinal) => {
    const skip = skipOf(page), unsized = topics.filter(topic => !sizes.has(topic.id)).length;
    const hiddenNote = hidden > 0 && h('small', `Not shown: ${plural(hidden, 'internal topic')}`);
    if (total === 0) {
      return [card(null, null, page.query.search ? empty('topics', 'No topic matches', 'Try a shorter part of its name.')
        : noneYet(page.session, 'topics', 'topics', 'A topic is an ordered, replicated log of records.', 'pessoa topic create orders')), hiddenNote];
    }
    return [card(null, null, table(columns, topics, {slice: hasAll ? [skip, skip + PAGE_SIZE] : [], onsort: () => change({})}),
      pager(skip, PAGE_SIZE, hasAll ? topics.length : total, next => change({skip: next}))), hiddenNote,
    hasAll && isFinal && (unsized > 0 || topics.length < total) && notice('warn', 'The order is incomplete',
      `It covers ${count(topics.length)} of ${plural(total, 'topic')}, and lacks the sizes of ${count(unsized)}. Filter by name to sort fewer topics.`)];
  };
  // Known names are shown first: a fresh list of a large cluster is slow, and sizes take a request to each leader.
  const list = live(page.signal, async show => {
    const hasAll = isSorted(columns), range = hasAll ? {limit: SORTED_TOPICS_MAX} : {skip: skipOf(page), limit: PAGE_SIZE};
    const query = {search: page.query.search, internal: page.query.internal, ...range};
    if (!hasAll || sizes.size === 0) show(render(await get('topics', {...query, stale: true}, page.signal), hasAll, false));
    const sized = await get('topics', {...query, sizes: true}, page.signal);
    sized.topics.forEach(topic => topic.bytes === undefined ? sizes.delete(topic.id) : sizes.set(topic.id, topic));
    return render(sized, hasAll, true);
  }, 5000);
  let typing;
  const oninput = ({target}) => {
    clearTimeout(typing);
    typing = setTimeout(() => page.signal.aborted || change({search: target.value}), 150);
  };
  return [
    heading('Topics', 'Ordered, replicated logs of records', !page.session.readOnly && button('Create topic', createTopic, 'primary')),
    h('div.toolbar', input('search', {type: 'search', placeholder: 'Filter by name', 'aria-label': 'Filter by name', value: page.query.search, oninput}),
      checkbox('internal', 'Internal topics', {checked: page.query.internal === 'true', onchange: ({target}) => change({internal: target.checked})})),
    list];
}
