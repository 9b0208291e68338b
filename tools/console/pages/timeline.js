// Draws events as a lane for each node. The failover page and the picture of a simulation share it.
//
// Steps are spaced evenly, with the time between them written out: milliseconds and minutes share one picture.
import {h, svg} from './dom.js';
import {duration, plural} from './format.js';
import {badge, card, table} from './widgets.js';

const KINDS = {
  fault: ['injected', 'bad'],
  link_down: ['link down', 'bad'],
  fenced: ['fenced', 'bad'],
  leaderless: ['no leader', 'bad'],
  replica_failed: ['replica failed', 'bad'],
  out_of_sync: ['out of sync', 'warn'],
  truncated: ['truncated', 'warn'],
  controller_elected: ['controller', 'info'],
  elected: ['elected', 'info'],
  first_ack: ['first ack', 'good'],
  link_up: ['link up', 'plain'],
  registered: ['registered', 'plain'],
  unfenced: ['unfenced', 'plain'],
  in_sync: ['in sync', 'good'],
  moved_for_load: ['moved for load', 'info'],
};
export const kindOf = event => KINDS[event.kind] ?? [event.kind, 'plain'];
export const isTrouble = event => kindOf(event)[1] === 'bad';

const QUIET_MS = 1000, MERGE_MS = 500, STEPS_MAX = 80, LISTED_MAX = 300;
const LABEL_WIDTH = 76, STEP_WIDTH_MIN = 96, STEP_WIDTH_MAX = 110, MARGINS = 100, AXIS_HEIGHT = 34, LANE_HEIGHT = 54;

// A simulated fault, or trouble after a quiet second, begins an incident. The recovery belongs to it, however late it comes.
// Events are in causal order, and clocks differ, so a time that goes back is raised.
export function splitIntoIncidents(events) {
  const incidents = [];
  let time = -Infinity;
  for (const event of events) {
    const current = incidents.at(-1);
    const begins = !current || (event.kind === 'fault' && event.time > current[0].time)
      || (isTrouble(event) && (!isTrouble(current[0]) || (current[0].kind !== 'fault' && event.time - time > QUIET_MS)));
    if (begins) incidents.push([]);
    time = Math.max(time, event.time);
    incidents.at(-1).push({...event, time});
  }
  return incidents;
}

// Like events of one node, such as its election in many partitions, are one step. A returning node's links to the others are left out.
function toSteps(events) {
  const steps = [], open = new Map(), returning = new Set();
  for (const event of events) {
    if (event.kind === 'fenced' || event.kind === 'fault') returning.add(event.node);
    if (event.kind === 'link_up' && returning.size > 0 && !returning.has(event.node)) continue;
    const key = `${event.kind} ${event.node}`, step = open.get(key);
    if (step && event.time - step.time <= MERGE_MS) {
      step.texts.push(event.text);
    } else {
      steps.push({...event, texts: [event.text]});
      open.set(key, steps.at(-1));
    }
  }
  return steps;
}

// The columns in which a node is fenced, as [first, last].
function outages(steps, node) {
  const spans = [];
  steps.forEach((step, i) => {
    const isOpen = spans.at(-1)?.[1] === Infinity;
    if (step.node === node && step.kind === 'fenced' && !isOpen) spans.push([i, Infinity]);
    if (step.node === node && ['registered', 'unfenced'].includes(step.kind) && isOpen) spans.at(-1)[1] = i;
  });
  return spans;
}

function lanes(steps, nodes) {
  const rows = [...new Set([...nodes, ...steps.map(step => step.node)])].sort((a, b) => a - b);
  const room = document.querySelector('main').clientWidth - MARGINS - LABEL_WIDTH;
  const stepWidth = Math.max(STEP_WIDTH_MIN, Math.min(STEP_WIDTH_MAX, Math.floor(room / steps.length)));
  const x = i => LABEL_WIDTH + (i + 0.5) * stepWidth, y = node => AXIS_HEIGHT + rows.indexOf(node) * LANE_HEIGHT + 18;
  const width = x(steps.length) - stepWidth / 2, height = AXIS_HEIGHT + rows.length * LANE_HEIGHT;
  const curve = steps.map((step, i) => i === 0 ? `M${x(0)} ${y(step.node)}`
    : `C${x(i - 0.5)} ${y(steps[i - 1].node)} ${x(i - 0.5)} ${y(step.node)} ${x(i)} ${y(step.node)}`).join('');
  return h('div.scroll.lanes', {tabindex: 0}, svg('svg', {width, height, role: 'img', 'aria-label': 'Timeline; the list below has the same events'},
    rows.map(node => [
      svg('line.lane', {x1: LABEL_WIDTH - 8, x2: '100%', y1: y(node), y2: y(node)}),
      outages(steps, node).map(([first, last]) => svg('line.outage', {x1: x(first), x2: last === Infinity ? '100%' : x(last), y1: y(node), y2: y(node)})),
      svg('text.name', {x: 0, y: y(node) + 4}, node < 0 ? 'Other' : `Node ${node}`)]),
    svg('path.sequence', {d: curve}),
    steps.map((step, i) => svg('g.step.' + kindOf(step)[1], svg('title', step.texts.slice(0, 12).join('\n')),
      svg('text.delay', {x: x(i), y: 16}, i === 0 ? '0 ms' : `+${duration(step.time - steps[i - 1].time)}`),
      svg('circle', {cx: x(i), cy: y(step.node), r: 7}),
      svg('text', {x: x(i), y: y(step.node) + 24}, kindOf(step)[0], step.texts.length > 1 && !step.kind.startsWith('link') && ` ×${step.texts.length}`)))));
}

function titleOf(events) {
  const cause = events.find(event => event.kind === 'fault') ?? events.find(event => event.kind === 'fenced') ?? events.find(isTrouble);
  const text = cause?.kind === 'fenced' ? `node ${cause.node} was lost` : cause?.text ?? 'start and routine changes';
  return text[0].toUpperCase() + text.slice(1);
}

// `formatTime` turns an event's time, in milliseconds, into text.
export function incidentCard(events, nodes, formatTime) {
  const steps = toSteps(events), began = events[0].time;
  const milestone = (kind, text, tone) => {
    const event = isTrouble(events[0]) && events.find(each => each.kind === kind && !each.topic?.startsWith('__'));
    return event && badge(`${text} after ${duration(event.time - began)}`, tone);
  };
  return card([titleOf(events), h('small', formatTime(began))], [milestone('elected', 'new leader', 'info'), milestone('first_ack', 'first write', 'good')],
    lanes(steps.slice(0, STEPS_MAX), nodes),
    h('details', h('summary', plural(events.length, 'event'), steps.length > STEPS_MAX && `; the picture has the first ${STEPS_MAX} steps`),
      table({'>After': [event => duration(event.time - began), event => event.time],
        'Kind': event => badge(...kindOf(event)), 'Event': event => event.text},
        events.slice(0, LISTED_MAX)),
      events.length > LISTED_MAX && h('p.placeholder', `${events.length - LISTED_MAX} more are not listed.`)));
}
