// Runs a SELECT, and shows its result with everything that the result lacks.
import {ApiError, jsonLines, request} from './api.js';
import {h, update} from './dom.js';
import {count, duration, pessoa, plural} from './format.js';
import {viewList} from './views.js';
import {button, card, checkbox, commandLine, empty, field, heading, input, notice, openDialog, plainTable, problem, select as choice, valuesOf,
  withRecordLinks} from './widgets.js';

// More would stall the browser. A computed number has at most 1,000 digits, so it is never cut.
const CELL_LENGTH_MAX = 1100, COLUMNS_MAX = 100;
const EXAMPLE = 'SELECT shop, sum(amount) FROM orders WHERE amount > 100 GROUP BY shop ORDER BY 2 DESC';

const isNumber = text => /^-?\d+(\.\d+)?([eE][+-]?\d+)?$/.test(text);

const command = ({statement, timeZone, skipBadRecords, decode}) => pessoa('sql', timeZone && ['--time-zone', timeZone],
  decode && (decode === 'true' ? '--decode' : `--decode=${decode}`),
  skipBadRecords && ['--on-bad-record', 'skip'], statement.startsWith('-') && '--', statement);

function cell(text, column) {
  if (text === null) return h('span.muted', 'NULL');
  if (text.length <= CELL_LENGTH_MAX) return h('code', text);
  return [h('code', text.slice(0, CELL_LENGTH_MAX), '…'),
    button('Show all', () => openDialog(column, 'drawer', h('section.viewer', h('pre', text))), 'small')];
}

const resultTable = ({columns, rows}) => plainTable(columns.slice(0, COLUMNS_MAX).map((title, i) => ({
  title, isNumber: rows.every(row => row[i] === null || isNumber(row[i])), cell: row => cell(row[i], title)})), rows);

function resultView(result, ms) {
  const {columns, rows, truncated, badRecords, skippedTombstones} = result;
  return [
    truncated && notice('warn', `The result is cut after ${count(rows.length)} rows`, 'Narrow the query, or get all rows with the command below.'),
    columns.length > COLUMNS_MAX && notice('warn', `Only ${COLUMNS_MAX} of ${count(columns.length)} columns are shown`,
      'Name the columns, or get all with the command below.'),
    badRecords > 0 && notice('warn', `Skipped ${plural(badRecords, 'bad record')}`, h('span', 'The first is in ', withRecordLinks(result.firstBadRecord))),
    result.warnings.map(text => notice('warn', text)),
    result.notices.map(text => notice('', text)),
    card((truncated ? 'The first ' : '') + plural(rows.length, 'row'),
      h('small', `${plural(result.scannedRecords, 'record')} read in ${duration(ms)}`,
        skippedTombstones > 0 && `, ${plural(skippedTombstones, 'tombstone')} skipped`),
      rows.length ? h('div.result', resultTable(result)) : h('p.placeholder', 'The result has no rows.'))];
}

// The cells come as text, because JSON.parse would round their numbers.
async function select(values, signal, showProgress) {
  const response = await request('POST', 'query', {body: {...values, decode: values.decode || false, textCells: true, progress: true}, signal});
  for await (const lines of jsonLines(response)) {
    for (const line of lines) {
      if (line.error) throw new ApiError(200, line.error);
      if (line.rows) return line;
      showProgress(line);
    }
  }
  throw new Error('no result');
}

export function queryPage(page) {
  const {statement = '', timeZone, skipBadRecords, decode} = page.query;
  const outcome = h('div.stack', card(null, null,
    empty('query', 'Ask a question of your topics', 'Members of JSON values are columns, and a compacted topic is a table of its latest values.')));
  const onkeydown = event => {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) form.requestSubmit();
  };
  const form = h('form.stack',
    field('Statement', h('textarea', {name: 'statement', rows: 5, required: true, spellcheck: 'false', placeholder: EXAMPLE, onkeydown})),
    h('div.filters', field('Time zone', input('timeZone', {value: timeZone, placeholder: 'UTC', list: 'zones'})),
      h('datalist', {id: 'zones'}, Intl.supportedValuesOf('timeZone').map(value => h('option', {value}))),
      field('Decode by schema', choice('decode', [['', 'Nothing'], ['true', 'Keys and values'], ['values', 'Values'], ['keys', 'Keys']], decode)),
      checkbox('skipBadRecords', 'Skip bad records', {checked: skipBadRecords === 'true'}),
      h('div.actions', h('button.primary', {title: 'Ctrl+Enter'}, 'Run'))));
  form.elements.statement.value = statement;
  let running;

  form.onsubmit = async event => {
    event.preventDefault();
    running?.abort();
    const current = running = new AbortController(), began = performance.now();
    const typed = valuesOf(form), values = {...typed, skipBadRecords: Boolean(typed.skipBadRecords)};
    const show = (...content) => current === running && update(outcome, content, commandLine(command(values)));
    const showProgress = ({progress, notices}) => show(
      card([h('progress', {value: progress, 'aria-label': 'Progress'}), `${Math.floor(100 * progress)} % of the input read`],
        button('Cancel', () => current.abort(), 'small')),
      notices.map(text => notice('', text)));
    page.setQuery(values);
    showProgress({progress: 0, notices: []});
    try {
      show(resultView(await select(values, AbortSignal.any([current.signal, page.signal]), showProgress), performance.now() - began));
    } catch (error) {
      show(current.signal.aborted ? notice('', 'The query was cancelled')
        : problem(error instanceof ApiError ? error : {message: 'The connection to the console ended before the result'}));
    }
  };
  const ask = text => {
    form.elements.statement.value = text;
    form.requestSubmit();
    form.scrollIntoView({block: 'nearest'});
  };
  return [heading('Query', 'SQL over topics: a SELECT, for up to 30 seconds and 1,000 rows'), form, outcome, viewList(page.signal, ask)];
}
