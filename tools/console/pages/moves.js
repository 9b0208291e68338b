// Replicas that move between nodes.
import {get, path} from './api.js';
import {h} from './dom.js';
import {bytes, count, dateTime, plural, sum} from './format.js';
import {badge, card, commandLine, empty, heading, link, live, notice, stat, stats, table} from './widgets.js';

const progress = move => move.waitsFor ? h('span.muted', `waits for ${move.waitsFor}`)
  : h('progress', {value: move.bytesCopied ?? 0, max: move.bytesCopied + move.bytesLeft || 1, 'aria-label': 'Progress'});

const moveTable = moves => table({
  'Partition': move => link(path`topics/${move.topic}/partitions`, `${move.topic}/${move.partition}`),
  'Nodes': move => `${move.replicas.join(', ')} → ${move.target.join(', ')}`,
  'Reason': move => badge(move.reason),
  'Progress': [progress, move => move.waitsFor ? null : move.bytesCopied / (move.bytesCopied + move.bytesLeft || 1)],
  '>Copied': [move => bytes(move.bytesCopied), move => move.bytesCopied],
  '>Left': [move => bytes(move.bytesLeft), move => move.bytesLeft],
}, moves);

const loadMoveTable = moves => table({
  'Time': [move => dateTime(move.time), move => move.time],
  'Partition': move => link(path`topics/${move.topic}/partitions`, `${move.topic}/${move.partition}`),
  'What': move => `${move.copies ? 'replica' : 'leader'} ${move.from} → ${move.to}`,
  'Why': move => move.why,
}, moves);

export const movesPage = ({signal}) => [
  heading('Moves', 'Replicas that are copied to balance, repair or shrink the cluster'),
  live(signal, async () => {
    const {moves, removals, total, paused, settled, bytesPerSecond, loadMoves} = await get('moves', {}, signal);
    return [
      stats(stat('Moves', count(total), `${count(moves.filter(move => !move.waitsFor).length)} running`),
        stat('Left to copy', bytes(sum(moves.map(move => move.bytesLeft))), total > moves.length ? `of the first ${count(moves.length)}` : 'estimated'),
        stat('Rate limit', `${bytes(bytesPerSecond)}/s`, 'for each node'),
        stat('Balancing', paused ? 'Paused' : settled ? 'Settled' : 'Active', 'of replicas and leaders', paused ? 'warn' : '')),
      removals.map(({node, replicas, waitsFor}) =>
        notice('warn', `Node ${node} is being removed`, `It has ${plural(replicas, 'replica')} left${waitsFor ? `, and waits for ${waitsFor}` : ''}.`)),
      card(null, null, moves.length ? moveTable(moves) : empty('moves', 'Nothing is moving', 'Replicas move when a node joins, leaves or is lost.')),
      loadMoves.length ? card('Moved for load', null, loadMoveTable(loadMoves)) : null,
      commandLine('pessoa cluster moves -w')];
  }, 1000)];
