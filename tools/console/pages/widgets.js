// The parts that all pages are made of.
import {h, svg, update} from './dom.js';

const ICONS = {
  overview: 'M3 12h4l3-8 4 16 3-8h4',
  topics: 'M4 6h16M4 12h11M4 18h6',
  schemas: 'M9 4C5 4 8 12 4 12c4 0 1 8 5 8M15 4c4 0 1 8 5 8-4 0-1 8-5 8',
  query: 'M10.5 17a6.5 6.5 0 1 0 0-13 6.5 6.5 0 0 0 0 13zM15.5 15.5L21 21',
  groups: 'M9 11a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7zM2.5 20a6.5 6.5 0 0 1 13 0M16 4.5a3.5 3.5 0 0 1 0 6.5M18.5 15a6.5 6.5 0 0 1 3 5',
  queues: 'M3 7v10M7.5 7v10M12 7v10M15.5 12H22M19 9l3 3-3 3',
  transactions: 'M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18zM8 12.5l3 3 5-6',
  streams: 'M3 6h4c5 0 4 6 9 6h5M3 18h4c5 0 4-6 9-6M18 9l3 3-3 3',
  connectors: 'M9 3v5M15 3v5M6 8h12v3a6 6 0 0 1-12 0zM12 17v4',
  mirrors: 'M12 3v18M8 7v10H3zM16 7v10h5z',
  failover: 'M13 3L5 14h6l-1 7 8-11h-6z',
  actors: 'M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4',
  load: 'M5 20v-7M12 20V4M19 20V9',
  moves: 'M4 8h15M15 4l4 4-4 4M20 16H5M9 12l-4 4 4 4',
  bucket: 'M4 6c0-4 16-4 16 0s-16 4-16 0zM4 6l2 13c1 2.5 11 2.5 12 0l2-13',
  access: 'M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4',
  api: 'M8 7l-5 5 5 5M16 7l5 5-5 5',
  theme: 'M20 14A8 8 0 1 1 10 4a6.5 6.5 0 0 0 10 10z',
  logout: 'M10 4H5v16h5M10 12h11M17 8l4 4-4 4',
};

export const icon = name => svg('svg.icon', {viewBox: '0 0 24 24', 'aria-hidden': 'true'}, svg('path', {d: ICONS[name]}));
export const link = (route, ...content) => h('a', {href: '#/' + route}, content);
export const button = (label, onclick, style = '', attributes = {}) => h('button.' + style, {type: 'button', onclick, ...attributes}, label);

const TONES = {
  good: ['up', 'healthy', 'stable', 'running', 'completecommit', 'allow', 'in sync', 'passed'],
  bad: ['down', 'fenced', 'blocked', 'unhealthy', 'deny', 'lost', 'full', 'diverged', 'unreachable', 'failed'],
  warn: ['paused', 'retrying', 'starting', 'preparingrebalance', 'completingrebalance', 'prepareabort', 'preparecommit', 'low', 'verifying'],
  info: ['ongoing', 'controller', 'administrator'],
};

export function badge(text, tone = Object.keys(TONES).find(name => TONES[name].includes(text.toLowerCase())) ?? '') {
  return h('span.badge.' + tone, text);
}

export const heading = (title, about, ...actions) =>
  h('header.heading', h('div', h('h1', {tabindex: -1}, title), about && h('p', about)), h('div.actions', actions));

export const card = (title, extra, ...content) =>
  h('section.card', title && h('header', h('h2', title), h('div.actions', extra)), content);

export const stat = (label, value, note, tone = '') => h('div.stat.' + tone, h('span', label), h('strong', value), h('small', note));
export const stats = (...tiles) => h('div.stats', tiles);

const collator = new Intl.Collator('en', {numeric: true});

// By the titles of a table's columns, so that its order survives a refresh and a visit to another page.
const orders = new Map();
const tableId = columns => Object.keys(columns).join();
export const isSorted = columns => orders.has(tableId(columns));

// A cell's text, or the number in it. Null if it is unknown.
function shownValue(content) {
  const text = h('td', content).textContent;
  return text === '–' ? null : /^[+-]?\d[\d,]*$/.test(text) ? Number(text.replaceAll(',', '')) : text;
}

// Unknown values come last in both directions.
function sortRows(rows, {cell, key = row => shownValue(cell(row))}, descends) {
  const compare = (a, b) => typeof a === 'number' && typeof b === 'number' ? a - b : collator.compare(a, b);
  return rows.map(row => ({row, value: key(row)}))
    .sort(({value: a}, {value: b}) => a == null || b == null ? (a == null) - (b == null) : descends ? compare(b, a) : compare(a, b))
    .map(({row}) => row);
}

// `columns` maps a title to the function that makes a row's cell, or to a pair of that and a function for the value to sort
// by. A title that begins with '>' is aligned to the right. `slice` is the range of the sorted rows that is shown. `onsort`
// draws the table again, for a caller that must load more rows for a new order.
export function table(columns, rows, options = {}) {
  const {rowAttributes = () => ({}), slice = [], onsort} = options, id = tableId(columns), order = orders.get(id);
  const all = Object.entries(columns).map(([name, functions]) => {
    const [cell, key] = [functions].flat();
    return {title: name.replace(/^>/, ''), isNumber: name[0] === '>', cell, key};
  });
  // Numbers begin with the largest. The third click restores the original order.
  const sortBy = (index, {currentTarget}) => {
    const {isNumber} = all[index], box = currentTarget.closest('.scroll');
    if (order?.index !== index) orders.set(id, {index, descends: isNumber});
    else if (order.descends === isNumber) orders.set(id, {index, descends: !isNumber});
    else orders.delete(id);
    update(box, [...table(columns, rows, options).childNodes]);
    onsort?.();
  };
  const sortable = all.map((column, index) => ({...column,
    heading: column.title && button(column.title, event => sortBy(index, event), 'sort', {title: 'Sort by this column'}),
    direction: order?.index === index && (order.descends ? 'descending' : 'ascending')}));
  return plainTable(sortable, (order ? sortRows(rows, all[order.index], order.descends) : rows).slice(...slice), rowAttributes);
}

// Keeps the order of the rows. `columns` is a list of {title, isNumber, cell}. A narrow window shows a cell's title beside it.
export function plainTable(columns, rows, rowAttributes = () => ({})) {
  const style = column => column.isNumber ? '.number' : '';
  return h('div.scroll', h('table',
    h('thead', h('tr', columns.map(column => h('th' + style(column), {scope: 'col', 'aria-sort': column.direction}, column.heading ?? column.title)))),
    h('tbody', rows.map(row => h('tr', rowAttributes(row),
      columns.map(column => h('td' + style(column), {'data-title': column.heading && column.title}, column.cell(row))))))));
}

export function toast(text, tone = '') {
  const note = h('div.toast.' + tone, text);
  document.getElementById('toasts').append(note);
  setTimeout(() => note.remove(), tone ? 8000 : 4000);
}

// Without TLS a browser offers no clipboard beyond loopback.
export const copyButton = text => navigator.clipboard != null && button('Copy', () =>
  navigator.clipboard.writeText(text).then(() => toast('Copied'), () => toast('The browser refused to copy', 'bad')), 'quiet.small');

export const commandLine = text => h('div.command', h('code', text), copyButton(text));

export const empty = (symbol, title, text, command) => h('div.empty', icon(symbol), h('h3', title), h('p', text), command && commandLine(command));
// For a list without rows. On a secured cluster a list leaves out what its user may not see.
export const noneYet = (session, symbol, things, text, command) => session.secured
  ? empty(symbol, `No ${things} that you may see`, 'Either there are none, or no rule lets you describe them. An administrator can add a rule.', command)
  : empty(symbol, `No ${things} yet`, text, command);
export const loading = () => h('div.loading', {role: 'status', 'aria-label': 'Loading'}, h('i'), h('i'), h('i'));
export const notice = (tone, title, ...lines) =>
  h('div.notice.' + tone, {role: tone === 'bad' ? 'alert' : null}, h('strong', title), lines.flat().map(line => h('p', line)));

// The further lines of a message quote a statement, with a caret below the place.
export function problem({message, hint}) {
  const [title, ...quoted] = message.split('\n');
  return h('div.notice.bad', {role: 'alert'}, h('strong', title), quoted.length > 0 && h('pre', quoted.join('\n')), hint && h('p', hint));
}

export const field = (label, control, help) => h('label.field', h('span', label), control, help && h('small', help));
export const input = (name, attributes = {}) => h('input', {name, autocomplete: 'off', spellcheck: 'false', ...attributes});
export const checkbox = (name, label, attributes = {}) => h('label.check', input(name, {type: 'checkbox', ...attributes}), label);
// `options` are values, or pairs of value and label.
export const select = (name, options, chosen) => h('select', {name}, options.map(option => {
  const [value, label = value] = [option].flat();
  return h('option', {value, selected: String(value) === chosen}, label);
}));
export const valuesOf = form => Object.fromEntries(new FormData(form));

export function openDialog(title, style, ...content) {
  const close = button('✕', () => dialog.close(), 'quiet.small', {'aria-label': 'Close'});
  const dialog = h('dialog.' + style, {'aria-label': title, onclose: () => dialog.remove()}, h('header', h('h2', title), close), content);
  document.body.append(dialog);
  dialog.showModal();
  dialog.querySelector('input, textarea, select')?.focus();
  return dialog;
}

// For the answer to a change that was stored, but looks unintended.
export function showWarnings({warnings}) {
  if (warnings) openDialog('Stored, but check it', '', h('div.stack', warnings.map(warning => notice('warn', warning))));
}

// A form that shows its command as it is filled in. It stays open if `submit` throws, or returns false.
export function formDialog({title, fields, action, danger, command, submit, style = ''}) {
  const outcome = h('div'), shown = h('div');
  const go = h(danger ? 'button.danger' : 'button.primary', action);
  const cancel = button('Cancel', () => dialog.close());
  const form = h('form', fields, shown, outcome, h('footer', cancel, go));
  const showCommand = () => update(shown, command && commandLine(command(valuesOf(form))));
  form.oninput = showCommand;
  // A request that is on its way cannot be taken back.
  const setBusy = isBusy => {
    go.ariaBusy = isBusy ? 'true' : null;
    cancel.disabled = isBusy;
  };
  form.onsubmit = async event => {
    event.preventDefault();
    if (go.ariaBusy) return;
    setBusy(true);
    update(outcome);
    try {
      if (await submit(valuesOf(form)) !== false) dialog.close();
    } catch (error) {
      if (dialog.open) update(outcome, problem(error));
      else openDialog(title, '', problem(error));
    }
    setBusy(false);
  };
  showCommand();
  const dialog = openDialog(title, style, form);
}

// A name's outer blanks cannot be seen, so they need not be typed.
function nameField(name) {
  const typed = input('confirmation', {required: true});
  typed.oninput = () => typed.setCustomValidity(typed.value.trim() === name.trim() ? '' : 'This is not the name');
  if (name.trim() === '') typed.required = false;
  return field(['Type ', h('code', name), ' to confirm'], typed);
}

// The user has to type the name.
export const confirmDeletion = ({title, name, warning, command, submit}) =>
  formDialog({title, action: 'Delete', danger: true, command, submit, fields: [h('p', warning), nameField(name)]});

// A change whose effect depends on the cluster's state. `preview` gets the values of the fields, and returns {content, apply, name}:
// the effect, the function that brings about exactly that, and a name that the user has to type first. Without `apply` there is
// nothing to confirm. The preview and its confirmation are two forms, so Enter in a field never confirms, and an edit removes the second.
export function previewDialog({title, fields, action, danger, command, preview, done}) {
  const shown = h('div'), outcome = h('div'), result = h('div');
  const ask = h('button', 'Preview'), cancel = button('Cancel', () => dialog.close());
  const footer = h('footer', cancel, ask), form = h('form', fields, shown, footer);
  let edition = 0;
  const withdraw = () => {
    edition++;
    ask.ariaBusy = null;
    result.replaceChildren();
    update(outcome);
    update(shown, commandLine(command(valuesOf(form))));
  };
  function confirmation({content, apply, name}) {
    // The second click of a double click on Preview may land here.
    const onclick = event => {
      if (event.detail > 1) event.preventDefault();
    };
    const go = h(danger || name ? 'button.danger' : 'button.primary', {onclick}, action);
    const onsubmit = async event => {
      event.preventDefault();
      if (go.ariaBusy) return;
      go.ariaBusy = 'true';
      form.inert = true;
      try {
        const answer = await apply();
        dialog.close();
        done(answer);
      } catch (error) {
        withdraw();
        if (dialog.open) update(outcome, problem(error));
        else openDialog(title, '', problem(error));
      }
      form.inert = false;
    };
    return h('form.preview', {onsubmit}, content, apply && [name && nameField(name), h('footer', go)]);
  }
  form.oninput = withdraw;
  form.onsubmit = async event => {
    event.preventDefault();
    withdraw();
    const asked = edition;
    ask.ariaBusy = 'true';
    const show = await preview(valuesOf(form)).then(found => () => result.append(confirmation(found)), error => () => update(outcome, problem(error)));
    if (asked !== edition) return;
    ask.ariaBusy = null;
    show();
  };
  withdraw();
  const dialog = openDialog(title, '', h('div.stack', form, outcome, result));
  if (!form.querySelector('input')) form.requestSubmit();
}

const sleep = ms => new Promise(resolve => setTimeout(resolve, ms));

// An element that shows what `load` returns, again every `interval` ms while its page is open and visible. After an
// error the last content stays below the message. Its refresh() loads at once. Its `dependents` are elements that are hidden while
// its subject does not exist.
export function live(signal, load, interval = 2000) {
  const message = h('div'), content = h('div.stack', loading());
  const box = h('div.live', message, content);
  let newest = 0;
  box.dependents = [];
  const setGone = isGone => box.dependents.forEach(each => each.classList.toggle('gone', isGone));
  box.refresh = async () => {
    const turn = ++newest;
    // For a partial result. False: a newer load has begun.
    const show = result => {
      if (turn === newest) update(content, result);
      return turn === newest;
    };
    try {
      show(await load(show));
      update(message);
      setGone(false);
    } catch (error) {
      if (signal.aborted) return;
      if (error.status === undefined) reportError(error); // a bug, not an answer
      if (content.querySelector('.loading') || error.status === 404) update(content);
      if (error.status === 404) setGone(true);
      update(message, problem(error));
    }
  };
  repeat(signal, () => box.refresh(), interval);
  return box;
}

// The page of one topic, group or queue. Its buttons and `rest` are gone when `summary`, a live(), no longer finds it.
export function detailPage(title, summary, ...rest) {
  summary.dependents = [title.querySelector('.actions'), ...rest];
  return [title, summary, rest];
}

// A message in which each "topic T, partition P, offset O" leads to that record.
export const withRecordLinks = text => text.split(/(topic [\w.-]+, partition \d+, offset \d+)/).map((piece, i) => {
  if (i % 2 === 0) return piece;
  const [, topic, partition, offset] = piece.match(/^topic (.+), partition (\d+), offset (\d+)$/);
  return link(`topics/${topic}?partition=${partition}&offset=${offset}`, piece);
});

// Calls `action` now, and then at intervals while the page is visible.
export async function repeat(signal, action, interval) {
  for (let first = true; !signal.aborted; first = false) {
    if (first || !document.hidden) await action();
    await sleep(interval);
  }
}
