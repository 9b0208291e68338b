// Dialogs that write records: one that is typed or sent again, or those of a file.
import {ApiError, path, send} from './api.js';
import {h} from './dom.js';
import {count, pessoa, plural, shellWord} from './format.js';
import {numberOrNothing, parsePairs} from './topics.js';
import {checkbox, field, formDialog, input, notice, openDialog, select, toast} from './widgets.js';

const IMPORT_BYTES_MAX = 16 << 20, SHOWN_RECORD_LENGTH_MAX = 2000;

// The parameters of the route, from the values of encodingFields().
export const encodingOf = ({encode, subject, message, encodeKeys}) => ({encode: encode && (subject || 'true'), message, encodeKeys});

export function encodingFlags(values) {
  const {encode, message, encodeKeys} = encodingOf(values);
  return [encode && (encode === 'true' ? '--encode' : `--encode=${encode}`), message && ['--message', message], encodeKeys && '--encode-keys'];
}

export function valueEncodingFields(topic, {encode = false, subject} = {}) {
  const details = h('fieldset.stack', {hidden: !encode, disabled: !encode}, h('div.row',
    field('Subject', input('subject', {value: subject, placeholder: `${topic}-value`}), 'Its newest version is used'),
    field('Message', input('message', {placeholder: 'the first'}), 'Of Protobuf')));
  const oninput = ({target}) => {
    details.hidden = details.disabled = !target.checked;
  };
  return [checkbox('encode', 'Encode values by a schema', {oninput, checked: encode}), details];
}

function encodingFields(topic) {
  const [encode, details] = valueEncodingFields(topic);
  return [h('div.row', encode, checkbox('encodeKeys', 'Encode keys', {value: 'true'})), details];
}

export const produceCommand = (topic, record, flags) =>
  `printf '%s\\n' ${shellWord(JSON.stringify(record))} | ${pessoa('produce', topic, '-f', 'json', flags)}`;

async function store(topic, record, done, query) {
  const {records: [stored]} = await send('POST', path`topics/${topic}/records`, record, query);
  toast(`Stored in partition ${stored.partition} at offset ${stored.offset}`);
  done();
}

// The value is sent as a string, so its bytes stay as they were typed.
const typedRecord = ({key, value, headers, partition, tombstone}) => ({
  key: key || undefined, value: tombstone ? null : value, partition: numberOrNothing(partition),
  headers: headers.trim() ? parsePairs(headers).map(pair => ({key: pair[0], value: pair[1]})) : undefined,
});

export function produceRecord(topic, done) {
  formDialog({
    title: 'Produce a record', action: 'Produce',
    fields: [
      h('div.row', field('Key', input('key', {placeholder: 'none'})), field('Partition', input('partition', {type: 'number', min: 0, placeholder: 'by key'}))),
      field('Value', h('textarea', {name: 'value', rows: 6, spellcheck: 'false'})),
      checkbox('tombstone', 'No value: a tombstone'),
      encodingFields(topic),
      field('Headers', h('textarea', {name: 'headers', rows: 2, placeholder: 'name=value'}), 'One on each line'),
      field('Delay', input('delay', {placeholder: 'none'}), 'For queues, such as 90s; the topic needs index.due'),
    ],
    command: values => produceCommand(topic, typedRecord(values), [encodingFlags(values), values.delay && ['--delay', values.delay]]),
    submit: values => store(topic, typedRecord(values), done, {...encodingOf(values), delay: values.delay}),
  });
}

export function resendRecord({topic, partition, offset, key, value, headers}, done) {
  const copyFor = target => ({key, value, headers, partition: target === topic ? partition : undefined});
  const isLong = JSON.stringify(copyFor(topic)).length > SHOWN_RECORD_LENGTH_MAX;
  const copyCommand = target => [pessoa('consume', topic, '-p', partition, '-o', `${offset}:${offset + 1}`, '-f', 'json'),
    `jq -c '{key, value, headers${target === topic ? ', partition' : ''}}'`, pessoa('produce', target, '-f', 'json')].join(' | ');
  formDialog({
    title: 'Send the record again', action: 'Send',
    fields: [h('p', 'The copy has the same key, value and headers, byte for byte, and a new timestamp.'),
      field('To the topic', input('target', {value: topic, required: true}))],
    command: ({target}) => isLong ? copyCommand(target) : produceCommand(target, copyFor(target)),
    submit: ({target}) => store(target, copyFor(target), done),
  });
}

const FORMATS = [['json', 'json: records, as Export writes them'], ['jsonl', 'jsonl: each object is a value'], ['csv', 'csv: each row is a value']];

// The route's parameters, and the command's flags for them.
const IMPORT_FLAGS = {
  keyField: '--key-field', encoding: '--encoding', delimiter: '--delimiter', headerLine: '--header-line', columns: '--columns', totals: '--totals',
  numbers: '--numbers', numberColumn: '--number-column', dateColumn: '--date-column', decimalMark: '--decimal-mark', currency: '--currency',
  notes: '--notes', null: '-Z', exactCells: '--exact-cells', atomic: '--atomic',
};
const ROW_CHOICES = [['', 'refuse such rows'], ['skip', 'skip such rows'], ['keep', 'keep such rows']];
const SWITCHES = ['numbers', 'exactCells', 'atomic'], LISTS = ['numberColumn', 'dateColumn', 'currency'];

// Each parameter with the list of its values.
function importParameters(values) {
  const listOf = name => (LISTS.includes(name) ? values[name]?.split(/\r?\n/) ?? [] : [values[name]]).filter(Boolean);
  return Object.fromEntries(Object.keys(IMPORT_FLAGS).map(name => [name, listOf(name)]));
}

const hasEmptyNullText = values => values.emptyIsNull && !values.null;

const importFlags = values => Object.entries(importParameters(values)).flatMap(([name, list]) =>
  list.flatMap(value => SWITCHES.includes(name) ? [IMPORT_FLAGS[name]] : [IMPORT_FLAGS[name], value]));

const linesField = (label, name, placeholder) => field(label, h('textarea', {name, placeholder, rows: 2, spellcheck: 'false'}), 'One on each line');

const tableFields = () => h('fieldset.stack', {hidden: true, disabled: true},
  h('div.row', field('Delimiter', input('delimiter', {placeholder: 'detected'})),
    field('Header line', input('headerLine', {type: 'number', min: 0, placeholder: 'detected'})),
    field('Columns', input('columns', {placeholder: 'of the header'}))),
  h('div.row', linesField('Number columns', 'numberColumn', 'amount'), linesField('Date columns', 'dateColumn', 'day=DD.MM.YYYY'),
    linesField('Currencies', 'currency', '€')),
  h('div.row', field('Decimal mark', select('decimalMark', [['', 'not given'], 'point', 'comma'])),
    field('Null text', input('null', {placeholder: 'none'})),
    field('Totals', select('totals', ROW_CHOICES)), field('Notes', select('notes', ROW_CHOICES))),
  h('div.row', checkbox('numbers', 'Store numbers as numbers', {value: 'true'}), checkbox('emptyIsNull', 'The null text is empty'),
    checkbox('exactCells', 'Exact cells', {value: 'true'})));

export function importRecords(topic, done) {
  const format = select('format', FORMATS), csvFields = tableFields();
  format.oninput = () => {
    csvFields.hidden = csvFields.disabled = format.value !== 'csv';
  };
  const guessFormat = ({target: {files: [file]}}) => {
    if (/\.[ct]sv$/i.test(file?.name)) format.value = 'csv';
    else if (format.value === 'csv') format.value = 'json';
    format.oninput();
  };
  formDialog({
    title: 'Import records', action: 'Import',
    fields: [field('File', input('file', {type: 'file', required: true, oninput: guessFormat}), 'Up to 16 MiB'),
      h('div.row', field('Format', format), field('Key field', input('keyField', {placeholder: 'none'})),
        field('Encoding', input('encoding', {placeholder: 'UTF-8'}))),
      csvFields, encodingFields(topic), checkbox('atomic', 'Store all records or none', {value: 'true', checked: true})],
    command: values => pessoa('produce', topic, '-f', values.format, importFlags(values), encodingFlags(values), values.file?.name || 'FILE')
      + (hasEmptyNullText(values) ? " -Z ''" : ''),
    async submit({file, ...values}) {
      const options = {format: values.format, ...importParameters(values), ...encodingOf(values)};
      if (hasEmptyNullText(values)) options.null = [''];
      if (file.size > IMPORT_BYTES_MAX) throw new ApiError(413, {message: 'The file exceeds 16 MiB', hint: 'use the command above'});
      const body = new Blob([file], {type: 'application/octet-stream'});
      const {acknowledged, warnings} = await send('POST', path`topics/${topic}/records`, body, options).catch(error => {
        if (error.answer?.acknowledged) error.message = `Only ${count(error.answer.acknowledged)} records were stored: ${error.message}`;
        throw error;
      });
      const outcome = `Imported ${plural(acknowledged, 'record')}`;
      if (warnings) openDialog(outcome, '', notice('warn', 'Check how the file was read', warnings));
      else toast(outcome);
      done();
    },
  });
}
