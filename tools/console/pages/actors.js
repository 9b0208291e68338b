// The supervision tree of each node.
import {get} from './api.js';
import {h} from './dom.js';
import {plural} from './format.js';
import {badge, card, checkbox, commandLine, heading, input, live} from './widgets.js';

// An actor's parent is the last one before it with a lower depth.
function toTree(actors) {
  const path = [{depth: -1, children: []}];
  for (const actor of actors) {
    while (path.at(-1).depth >= actor.depth) path.pop();
    const entry = {...actor, children: []};
    path.at(-1).children.push(entry);
    path.push(entry);
  }
  return path[0].children;
}

function label({role, topic, partition, epoch, otherNode, group, count}) {
  if (role === 'member') return `${count} in ${group}`;
  if (role === 'dispatcher') return `queue ${group}`;
  if (role === 'peer') return `node ${otherNode}`;
  if (role === 'archiver') return null;
  if (role === 'leader') return `epoch ${epoch}`;
  if (role === 'controller') return otherNode ? `follows ${otherNode}` : null;
  return topic && [`${topic}/${partition}`, otherNode && h('span.muted', ` follows ${otherNode}`)];
}

const holdsMembers = actor => actor.role === 'member' || actor.children.some(holdsMembers);

// The cluster's own topics have many partitions, so only those that serve a group are shown unless asked for.
function branch(actors, {search = '', internal}) {
  const shown = actors.filter(actor => actor.role === 'dispatcher' ? actor.group.includes(search) : !actor.topic
    || (actor.topic.includes(search) && (internal || !actor.topic.startsWith('__') || holdsMembers(actor))));
  return shown.length > 0 && h('ul', shown.map(actor =>
    h('li', h('div.actor', {'data-role': actor.role}, h('b', actor.role), h('span', label(actor))),
      branch(actor.children, actor.topic ? {internal: true} : {search, internal}))));
}

export function actorsPage(page) {
  const change = values => {
    page.setQuery({...page.query, ...values});
    trees.refresh();
  };
  const trees = live(page.signal, async () => {
    const [cluster, {actors, gaps}] = await Promise.all([get('cluster', {}, page.signal), get('actors', {}, page.signal)]);
    return h('div.grid', cluster.nodes.map(node => {
      const own = actors.filter(actor => actor.node === node.id);
      return card([`Node ${node.id}`, badge(node.state), node.id === cluster.controller && badge('controller')], h('small', plural(own.length, 'actor')),
        own.length > 0 && h('div.tree', branch(toTree(own), page.query)),
        gaps.filter(gap => gap.node === node.id).map(gap => h('p.placeholder', `Not shown: ${gap.reason}.`)));
    }));
  }, 1000);
  return [heading('Supervision tree', 'Every role is an actor. When a node dies, its peer actors end, and that starts the failover.'),
    h('div.toolbar', input('search', {type: 'search', placeholder: 'Filter by topic or queue', 'aria-label': 'Filter by topic or queue', value: page.query.search,
      oninput: ({target}) => change({search: target.value})}),
    checkbox('internal', "The cluster's own topics", {checked: Boolean(page.query.internal), onchange: ({target}) => change({internal: target.checked})})),
    trees, commandLine('pessoa cluster actors')];
}
