// The description of a topic's columns.
import {get, path} from './api.js';
import {h} from './dom.js';
import {badge, card, live, notice, table} from './widgets.js';

function keyMember({name, column, column_later_ms: later}) {
  if (!column) return `${name} (no column)`;
  if (later) return `${name} (${later} ms before column ${column})`;
  return column === name ? name : `${name} (column ${column})`;
}

function descriptionCard({publisher, columns, key, open}, remark) {
  return card(`Described by ${publisher}`, null, remark && h('p', remark), table({
    'Column': column => [h('code', column.name), key?.some(member => member.column === column.name) && badge('key', 'info')],
    'Type': column => h('code', column.type_text),
    'Null': column => column.nullable === false ? 'no' : 'yes',
    'Default': column => column.default_text && h('code', column.default_text),
  }, columns),
  open && h('p', 'Records may have further columns.'),
  key && h('p', key.length ? `Key: ${key.map(keyMember).join(', ')}` : 'All records are versions of one row.'));
}

export function columnsTab(name, signal) {
  return live(signal, async () => {
    const {description, warnings} = await get(path`topics/${name}/columns`, {}, signal);
    return [
      warnings.map(text => notice('warn', 'Warning', text)),
      description ? descriptionCard(description, description.published && 'This schema takes precedence for readers that decode.')
        : card('Columns', null, h('p', 'This topic has no description of its columns.')),
      description?.published && descriptionCard(description.published)];
  }, 10000);
}
