// The views below the Query page's form: each one's statement, its lag, and the commit that its results show.
import {get, path} from './api.js';
import {conditionBadge, errorNotice, statementText} from './applications.js';
import {h} from './dom.js';
import {count, dateTime, pessoa, plural, recordsText, sum} from './format.js';
import {button, card, commandLine, link, live, notice, table} from './widgets.js';

function lagText({stages: [{tasks}]}) {
  if (tasks.some(task => task.lag === null)) return 'the lag is unknown';
  return `a lag of ${recordsText(sum(tasks.map(task => task.lag)), tasks.every(task => task.lagExact))}`;
}

const commitTable = commits => table({
  'Input': ({topic}) => link(path`topics/${topic}`, topic),
  'Its last commit in the results': [({time, problem}) => problem ? `unknown: ${problem}` : time === null ? 'none' : dateTime(time), ({time}) => time],
  'In PostgreSQL\'s log': ({lsn}) => lsn ? h('code', lsn) : '–',
  'Up to the offsets': ({offsets}) => h('div.clip.key', offsets.map(each => `${each.partition}: ${count(each.offset)}`).join('; ') || '–'),
}, commits);

function viewCard(view, ask) {
  const {application, condition, workers, statement, problem, lastError, commits, stages: [{outputs: [output]}]} = view;
  return card([`View ${output}`, conditionBadge(condition)],
    [h('small', `${lagText(view)}, ${plural(workers, 'worker')}`), button('Show its rows', () => ask(`SELECT * FROM "${output}"`), 'small')],
    h('div.report', problem && notice('warn', 'Part of this is unknown', problem), lastError && !lastError.past && errorNotice(view),
      statement && statementText(statement)),
    commitTable(commits), commandLine(pessoa('streams', 'describe', application)));
}

// `ask` runs a statement.
export function viewList(signal, ask) {
  const list = live(signal, async () => (await get('views', {}, signal)).views.map(view => viewCard(view, ask)), 3000);
  list.classList.add('optional', 'views');
  return list;
}
