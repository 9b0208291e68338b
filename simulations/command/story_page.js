// Shows the run that story_page.cpp has put into the page.
import {h, svg} from '../../tools/console/pages/dom.js';
import {count, duration, plural, sum} from '../../tools/console/pages/format.js';
import {incidentCard, kindOf, splitIntoIncidents} from '../../tools/console/pages/timeline.js';
import {badge, card, commandLine, empty, heading, notice, stat, stats} from '../../tools/console/pages/widgets.js';

const run = JSON.parse(document.getElementById('run').textContent);
const runNodes = [...new Set(run.events.map(event => event.node))].sort((a, b) => a - b);
const incidents = splitIntoIncidents(run.events);
const inSeconds = ms => `${(ms / 1000).toFixed(3)} s`;

function verdictNotice() {
  if (run.verdict === 'failed') return notice('bad', `The checker ${run.reason} has failed`, run.why);
  if (run.verdict === 'idle') return notice('warn', 'The seed is idle, and shows nothing', run.reason + run.why);
  return notice('good', 'All checkers have passed');
}

// The whole run on a linear axis. A fault links to its incident.
function wholeRun() {
  const end = Math.max(run.endMs, run.events.at(-1).time, 1), height = 36 + runNodes.length * 32;
  const x = time => `${8 + 89 * time / end}%`, y = node => 44 + runNodes.indexOf(node) * 32;
  const mark = (event, radius) => svg('g.step.' + kindOf(event)[1], svg('title', `${inSeconds(event.time)}: ${event.text}`),
    svg('circle', {cx: x(event.time), cy: y(event.node), r: radius}));
  return h('div.lanes', svg('svg', {width: '100%', height, role: 'group', 'aria-label': 'The whole run'},
    [0, 0.25, 0.5, 0.75, 1].map(part => svg('g.step', svg('text.delay', {x: x(part * end), y: 16}, duration(part * end)))),
    runNodes.map(node => [svg('line.lane', {x1: x(0), x2: x(end), y1: y(node), y2: y(node)}),
      svg('text.name', {x: 0, y: y(node) + 4}, node < 0 ? 'Other' : `Node ${node}`)]),
    run.events.filter(event => ['elected', 'controller_elected', 'in_sync'].includes(event.kind)).map(event => mark(event, 5)),
    incidents.map((events, i) => events.filter(event => event.kind === 'fault').map(event => svg('a', {href: `#incident-${i}`}, mark(event, 7)))),
    run.verdict === 'failed' && svg('line.outage', {x1: x(end), x2: x(end), y1: 26, y2: height})));
}

document.querySelector('main').replaceChildren(h('div.stack',
  heading(`Seed ${run.seed} of scenario ${run.scenario}`, 'Whole nodes and clients in virtual time. The same seed gives the same run.'),
  verdictNotice(),
  stats(stat('Acknowledged', count(run.acknowledged), 'records'),
    stat('Doubled', count(run.doubled), run.verdict === 'ok' && run.allReadBack && 'and none lost'),
    stat('Faults', count(sum(Object.values(run.faults))), `of ${plural(Object.keys(run.faults).length, 'kind')}`),
    stat('Longest write pause', duration(run.writePauseSeconds * 1000), `in ${duration(run.virtualSeconds * 1000)} of virtual time`)),
  commandLine(run.replay),
  run.events.length === 0 ? card(null, null, empty('failover', 'No events', 'Nothing happened to a node in this run.'))
    : card('The whole run', [badge('a fault, or its end', 'bad'), badge('elected', 'info'), badge('in sync', 'good')], wholeRun()),
  incidents.map((events, i) => h('div', {id: `incident-${i}`}, incidentCard(events, runNodes.filter(node => node > 0), inSeconds))),
  run.verdict === 'failed' && incidents.length > 0 && verdictNotice()));
