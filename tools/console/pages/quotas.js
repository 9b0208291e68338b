// The card of quotas on the access page. An open cluster has quotas too.
import {get, send} from './api.js';
import {h} from './dom.js';
import {bytes, pessoa} from './format.js';
import {button, card, field, formDialog, input, live, select, showWarnings, table} from './widgets.js';

const FLAGS = {producer_byte_rate: '--produce', consumer_byte_rate: '--consume', controller_mutation_rate: '--mutations'};

const quotaCommand = (verb, {user, clientId, quota}, ...rest) =>
  pessoa('quota', verb, user && ['--user', user], clientId && ['--client-id', clientId], FLAGS[quota], rest);
const nameOf = name => name === null ? '–' : name === '*' ? 'each' : h('b', name);

const setQuota = done => formDialog({
  title: 'Set a quota', action: 'Set',
  fields: [
    h('div.row', field('User', input('user'), '* for each user'), field('Client id', input('clientId'), '* for each client id')),
    h('div.row', field('Quota', select('quota', Object.keys(FLAGS))),
      field('Rate', input('rate', {required: true}), 'Bytes, such as 1MB, or partitions in a second, on each node'))],
  command: values => quotaCommand('set', values, values.rate || 'RATE'),
  submit: values => send('POST', 'quotas', {...values, rate: Number(values.rate) || values.rate}).then(showWarnings).then(done),
});

const removeQuota = (quota, done) => formDialog({
  title: 'Remove the quota', action: 'Remove', danger: true, fields: h('p', 'The change applies at once, also to open connections.'),
  command: () => quotaCommand('remove', quota), submit: () => send('DELETE', 'quotas', quota).then(done),
});

export function quotasCard({session, signal}) {
  const action = (label, onclick, style) => !session.readOnly && button(label, onclick, style);
  const list = live(signal, async () => {
    const {quotas} = await get('quotas', {}, signal);
    return card('Quotas', action('Set quota', () => setQuota(list.refresh), 'small'), quotas.length === 0 ? h('p.placeholder', 'No client is limited.') : table({
      'User': quota => nameOf(quota.user),
      'Client id': quota => nameOf(quota.clientId),
      'Quota': quota => quota.quota,
      'On each node': [({quota, rate}) => (quota === 'controller_mutation_rate' ? `${rate} partitions` : bytes(rate)) + '/s', quota => quota.rate],
      '>': quota => action('Remove', () => removeQuota(quota, list.refresh), 'quiet.small'),
    }, quotas));
  }, 5000);
  return list;
}
