// The timeline of failovers and, on a development cluster, the buttons that cause them.
import {get, send} from './api.js';
import {h} from './dom.js';
import {count, dateTime, duration, pessoa} from './format.js';
import {incidentCard, isTrouble, splitIntoIncidents} from './timeline.js';
import {badge, button, card, commandLine, empty, heading, live, notice, stat, stats, toast} from './widgets.js';

const EVENTS_MAX = 20000, INCIDENTS_SHOWN = 5;

// It outlives the page, because the events of a killed node cannot be read again.
const journal = {events: [], cursor: '', losses: new Set(), records: new Set()};

function remember({events, cursor}) {
  journal.cursor = cursor;
  const recordKey = event => `${event.index} ${event.kind} ${event.node}`;
  let at = 0; // the order within one answer is kept
  for (const event of events) {
    if (event.fromMetadata && journal.records.has(recordKey(event))) continue; // another node has reported it
    if (event.fromMetadata) journal.records.add(recordKey(event));
    // A node that was paused or cut off reports late.
    const before = journal.events.findLastIndex(known => known.time <= event.time || known.index < event.index);
    at = Math.max(at, before + 1);
    journal.events.splice(at++, 0, event);
  }
  for (const old of journal.events.splice(0, journal.events.length - EVENTS_MAX)) journal.records.delete(recordKey(old));
}

function timeline(signal) {
  return live(signal, async () => {
    const [cluster, answer] = await Promise.all([get('cluster', {}, signal), get('events', {cursor: journal.cursor}, signal)]);
    remember(answer);
    const nodes = cluster.nodes.map(node => node.id);
    const incidents = splitIntoIncidents(journal.events).filter(([first]) => isTrouble(first)).slice(-INCIDENTS_SHOWN).reverse();
    const gaps = answer.gaps.map(gap => ({...gap, text: `Node ${gap.node}: ${gap.reason}.`}));
    gaps.filter(gap => gap.permanent).forEach(gap => journal.losses.add(gap.text));
    const missing = [...gaps.filter(gap => !gap.permanent).map(gap => gap.text), ...journal.losses];
    return [
      incidents.length ? incidents.map(events => incidentCard(events, nodes, dateTime))
        : card(null, null, empty('failover', 'No failover so far', 'When a node is lost, each step of the takeover appears here.')),
      missing.length > 0 && h('small', h('b', 'Gaps in the timeline. '), missing.join(' '))];
  }, 500);
}

function loadPanel({load}, act) {
  const state = load?.state ?? 'stopped', verified = load && state === 'stopped' && !load.error;
  // A fault is certain when it is found, but its absence only when all records have been read again.
  const faults = (label, number, meaning) => number > 0 ? stat(label, count(number), meaning, 'bad')
    : verified ? stat(label, '0', 'all were read again', 'good')
    : !load ? stat(label, '–', meaning) : load.error ? stat(label, 'Unknown', 'not verified', 'warn') : stat(label, '0', 'so far; not verified');
  return card(['Sample load', load && badge(state)],
    state === 'running' ? act('Stop and verify', 'DELETE', 'dev/load', 'small') : state === 'stopped' && act('Start load', 'POST', 'dev/load', 'primary.small'),
    stats(stat('Acknowledged', count(load?.acknowledged), load?.failed ? `${count(load.failed)} failed` : 'records, with acks=all'),
      faults('Lost', load?.lost, 'acknowledged, but missing'), faults('Doubled', load?.doubled, 'stored more than once'),
      stat('Longest pause', duration(load?.longestPauseMs), 'without an acknowledgement')),
    load?.error && notice('bad', load.error));
}

function nodePanel(dev, node, act) {
  const command = (...words) => pessoa('dev', words, dev.name !== 'dev' && ['--name', dev.name]);
  const action = (label, verb, style = '', words = [verb, node.id]) =>
    act(label, 'POST', `dev/nodes/${node.id}/${verb}`, `small.${style}`, command(words));
  return card([`Node ${node.id}`, badge(node.state)], [
    node.state === 'down' ? action('Start', 'start', 'primary') : action('Kill', 'kill', 'caution'),
    node.state === 'up' && action('Pause', 'pause'),
    node.state === 'paused' && action('Resume', 'resume', 'primary'),
    dev.canCut && node.state === 'up' && action('Cut off', 'cut', '', ['fault', 'cut_off', `node ${node.id}`, '--for', '20s'])]);
}

function controls(signal) {
  const pending = new Set();
  const act = (label, method, route, style, command) => button(label, async () => {
    if (pending.has(route)) return;
    pending.add(route);
    panel.refresh();
    await send(method, route).then(() => command && toast(h('code', command)), error => toast(error.message, 'bad'));
    pending.delete(route);
    panel.refresh();
  }, style, {title: command, 'aria-busy': pending.has(route) && 'true'});
  const panel = live(signal, async () => {
    const dev = await get('dev', {}, signal);
    return [loadPanel(dev, act), h('div.grid', dev.nodes.map(node => nodePanel(dev, node, act))),
      dev.canCut && h('div.toolbar', act('Heal all cuts', 'POST', 'dev/heal', 'small', 'pessoa dev heal'))];
  }, 500);
  return panel;
}

export function failoverPage({session, signal}) {
  const hasControls = session.dev && !session.readOnly;
  return [heading('Failover', hasControls ? 'Start the load, kill a node, and watch the others take over' : 'What happened when nodes were lost, step by step'),
    hasControls && controls(signal), timeline(signal), commandLine('pessoa cluster events -w')];
}
