// The list of topics, a page at a time.
import {get, path, send} from './api.js';
import {h} from './dom.js';
import {bytes, count, pessoa} from './format.js';
import {badge, button, card, checkbox, empty, field, formDialog, heading, input, link, live, table, toast} from './widgets.js';

const PAGE_SIZE = 50;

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
  const render = ({topics, total}) => {
    if (total === 0 && page.query.search) return card(null, null, empty('topics', 'No topic matches', 'Try a shorter part of its name.'));
    if (total === 0) return card(null, null, empty('topics', 'No topics yet', 'A topic is an ordered, replicated log of records.', 'pessoa topic create orders'));
    return card(null, null, table({
      'Name': topic => link(path`topics/${topic.name}`, topic.name),
      'Replication': replicationBadge,
      '>Partitions': topic => count(topic.partitions),
      '>Replicas': topic => count(topic.replicas),
      '>Records': topic => count(sizes.get(topic.id)?.records),
      '>Size': topic => bytes(sizes.get(topic.id)?.bytes),
    }, topics), pager(skipOf(page), PAGE_SIZE, total, skip => change({skip})));
  };
  // Known names are shown first: a fresh list of a large cluster is slow, and sizes take a request to each leader.
  const list = live(page.signal, async show => {
    const query = {search: page.query.search, internal: page.query.internal, skip: skipOf(page), limit: PAGE_SIZE};
    show(render(await get('topics', {...query, stale: true}, page.signal)));
    const sized = await get('topics', {...query, sizes: true}, page.signal);
    sized.topics.forEach(topic => sizes.set(topic.id, topic));
    return render(sized);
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
