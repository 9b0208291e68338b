// Users and access rules of a secured cluster.
import {get, path, send} from './api.js';
import {h} from './dom.js';
import {pessoa} from './format.js';
import {quotasCard} from './quotas.js';
import {badge, button, card, checkbox, confirmDeletion, copyButton, empty, field, formDialog, heading, input, live, openDialog, select, showWarnings, table} from './widgets.js';

const OPERATIONS = ['read', 'write', 'describe', 'create', 'delete', 'alter', 'describe-configs', 'alter-configs', 'idempotent-write', 'cluster-action', 'all'];

const patternOf = rule => rule.name + (rule.prefixed ? '*' : '');
const ruleCommand = (verb, rule) => pessoa('acl', verb, rule.principal.replace(/^User:/, '') || 'USER', rule.operation, '--' + rule.resource,
  rule.resource !== 'cluster' && (patternOf(rule) || 'NAME'), rule.permission === 'deny' && '--deny', rule.host !== '*' && ['--host', rule.host]);

function createUser(done) {
  formDialog({
    title: 'Create a user', action: 'Create',
    fields: [field('Name', input('name', {required: true, pattern: String.raw`\S(.*\S)?`, title: 'A name without blanks at its ends'}),
      'A password is generated'), checkbox('admin', 'Administrator: may do everything')],
    command: ({name, admin}) => pessoa('user', 'create', name || 'NAME', admin && '--admin'),
    async submit({name, admin}) {
      const {password} = await send('POST', 'users', {name, admin: Boolean(admin)});
      done();
      openDialog(`The password of ${name}`, '', h('div.stack', h('p', 'Save it now. It cannot be shown again.'),
        h('div.command.secret', h('code', password), copyButton(password))));
    },
  });
}

function typedRule({principal, permission, operation, resource, name, host}) {
  const prefixed = resource !== 'cluster' && name.length > 1 && name.endsWith('*');
  return {principal, permission, operation, resource, prefixed, host: host || '*', name: resource === 'cluster' ? undefined : prefixed ? name.slice(0, -1) : name};
}

function addRule(done) {
  formDialog({
    title: 'Add a rule', action: 'Add',
    fields: [
      field('User', input('principal', {required: true}), '* for all users'),
      h('div.row', field('Permission', select('permission', ['allow', 'deny'])), field('Operation', select('operation', OPERATIONS))),
      h('div.row', field('Resource', select('resource', ['topic', 'group', 'transactional-id', 'cluster'])), field('Name', input('name'), 'pay* is a prefix')),
      field('From', input('host', {placeholder: 'everywhere'}), 'An address, or a network such as 10.0.0.0/8')],
    command: values => ruleCommand('add', typedRule(values)),
    submit: values => send('POST', 'acls', typedRule(values)).then(showWarnings).then(done),
  });
}

const deleteUser = (name, done) => confirmDeletion({
  title: 'Delete the user', name, warning: 'This deletes the user and the rules that allow it something. Its connections end.',
  command: () => pessoa('user', 'delete', name), submit: () => send('DELETE', path`users/${name}`).then(done),
});

const removeRule = (rule, done) => formDialog({
  title: 'Remove the rule', action: 'Remove', danger: true, fields: h('p', 'The change applies at once, also to open connections.'),
  command: () => ruleCommand('remove', rule), submit: () => send('DELETE', 'acls', rule).then(done),
});

export function accessPage({session, signal}) {
  const title = heading('Access', 'A denial wins, and without a rule the answer is no');
  if (!session.secured) {
    return [title, card(null, null, empty('access', 'This cluster is open', 'Everyone who reaches it may do everything. A secured cluster has users and rules.',
      'pessoa dev up -n 3 --secure')), quotasCard({session, signal})];
  }
  const action = (label, onclick, style) => !session.readOnly && button(label, onclick, style);
  const lists = live(signal, async () => {
    const [{users}, {acls}] = await Promise.all([get('users', {}, signal), get('acls', {}, signal)]);
    return [
      card('Users', action('Create user', () => createUser(lists.refresh), 'small'), table({
        'Name': user => [h('b', user.name), user.admin && badge('administrator')],
        'Login': user => user.mechanisms.join(', ') || 'certificate',
        '>': user => action('Delete', () => deleteUser(user.name, lists.refresh), 'quiet.small'),
      }, users)),
      card('Rules', action('Add rule', () => addRule(lists.refresh), 'small'), acls.length === 0 ? h('p.placeholder', 'Only administrators have access.') : table({
        'User': rule => h('b', rule.principal.replace(/^User:/, '')),
        'Permission': rule => badge(rule.permission),
        'Operation': rule => rule.operation,
        'Resource': rule => [rule.resource + ' ', rule.resource !== 'cluster' && h('code', patternOf(rule))],
        'From': rule => rule.host === '*' ? 'everywhere' : h('code', rule.host),
        '>': rule => action('Remove', () => removeRule(rule, lists.refresh), 'quiet.small'),
      }, acls))];
  }, 5000);
  return [title, lists, quotasCard({session, signal})];
}
