// The frame around the pages: navigation, theme and login. The part of the URL behind '#' names the page and its filters.
import {get, send, withQuery} from './api.js';
import {h, update} from './dom.js';
import {badge, button, empty, field, heading, icon, input, notice, problem, repeat, valuesOf} from './widgets.js';
import {accessPage} from './access.js';
import {actorsPage} from './actors.js';
import {connectorsPage, streamsPage, transactionsPage} from './applications.js';
import {bucketPage, bucketTopicPage} from './bucket.js';
import {failoverPage} from './failover.js';
import {groupPage, groupsPage} from './groups.js';
import {loadPage} from './load.js';
import {mirrorPage, mirrorsPage} from './mirrors.js';
import {movesPage} from './moves.js';
import {overviewPage} from './overview.js';
import {queryPage} from './query.js';
import {queuePage, queuesPage} from './queues.js';
import {schemasPage, subjectPage} from './schemas.js';
import {topicPage} from './topic.js';
import {topicsPage} from './topics.js';

const SECTIONS = {
  overview: {title: 'Overview', page: overviewPage},
  topics: {title: 'Topics', page: topicsPage, detail: topicPage, group: 'Data'},
  schemas: {title: 'Schemas', page: schemasPage, detail: subjectPage},
  query: {title: 'Query', page: queryPage},
  groups: {title: 'Consumer groups', page: groupsPage, detail: groupPage},
  queues: {title: 'Queues', page: queuesPage, detail: queuePage},
  transactions: {title: 'Transactions', page: transactionsPage},
  streams: {title: 'Streams', page: streamsPage},
  connectors: {title: 'Connectors', page: connectorsPage},
  mirrors: {title: 'Mirrors', page: mirrorsPage, detail: mirrorPage},
  failover: {title: 'Failover', page: failoverPage, group: 'Cluster'},
  actors: {title: 'Supervision tree', page: actorsPage},
  load: {title: 'Load', page: loadPage},
  moves: {title: 'Moves', page: movesPage},
  bucket: {title: 'Bucket', page: bucketPage, detail: bucketTopicPage},
  access: {title: 'Access', page: accessPage},
};

const root = document.getElementById('app');
const main = h('main'), navigation = h('nav', {'aria-label': 'Pages'});
// The tabs of a browser share one login.
const logins = new BroadcastChannel('logins');
let session, leaving = new AbortController();

const brand = () => h('div.brand', h('img', {src: 'icon.svg', alt: '', width: 26, height: 26}), 'Pessoa');

function applyTheme() {
  document.documentElement.dataset.theme = localStorage.getItem('theme') ?? 'system';
}

function toggleTheme() {
  const isDark = (localStorage.getItem('theme') ?? (matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : '')) === 'dark';
  localStorage.setItem('theme', isDark ? 'light' : 'dark');
  applyTheme();
}

function leavePage() {
  leaving.abort();
  leaving = new AbortController();
  document.querySelectorAll('dialog').forEach(dialog => dialog.close());
}

function parseLocation() {
  const [, route, query] = location.hash.match(/^#?\/?([^?]*)\??(.*)$/);
  try {
    return {route, names: route.split('/').map(decodeURIComponent), query: Object.fromEntries(new URLSearchParams(query))};
  } catch {
    return {route, names: [route], query: {}};
  }
}

function staleWarning(signal) {
  const box = h('div');
  const show = ({stale}) => update(box, stale && notice('warn', 'This page may be out of date',
    'The node that answers has no contact with a controller. The Overview page has the details.'));
  repeat(signal, () => get('cluster', {}, signal).then(show, () => {}), 3000); // the page reports errors itself
  return box;
}

function showPage() {
  leavePage();
  const {route, names: [first, ...names], query} = parseLocation();
  const current = first || 'overview', section = Object.hasOwn(SECTIONS, current) ? SECTIONS[current] : null;
  update(navigation, Object.entries(SECTIONS).map(([name, {title, group}]) => [
    group && h('span', group), h('a', {href: '#/' + name, 'aria-current': name === current && 'page'}, icon(name), title)]));
  navigation.querySelector('[aria-current]')?.scrollIntoView({block: 'nearest', inline: 'center'});
  const page = {
    names, query, session, signal: leaving.signal,
    // Puts the filters into the URL, without loading the page again.
    setQuery: values => history.replaceState(null, '', withQuery('#/' + route, page.query = values)),
  };
  const content = section ? ((names[0] && section.detail) || section.page)(page)
    : [heading('Not found'), empty('overview', 'There is no such page', 'Choose one in the navigation.')];
  main.replaceChildren(h('div.stack', !['overview', 'failover'].includes(current) && staleWarning(page.signal), content));
  document.title = [names[0], section?.title, 'Pessoa'].filter(Boolean).join(' · ');
}

// Only a reload drops all that the pages have kept of the former user's answers.
function changeLogin() {
  logins.postMessage('changed');
  location.reload();
}

function showFrame() {
  const logOut = () => send('DELETE', 'session').finally(changeLogin);
  // The filters and statements in the URL are the former user's.
  if ((sessionStorage.getItem('user') ?? String(session.user)) !== String(session.user)) history.replaceState(null, '', '#/' + parseLocation().route);
  sessionStorage.setItem('user', session.user);
  root.replaceChildren(
    button('Skip to the content', () => main.querySelector('h1').focus(), 'skip'),
    h('aside', h('div.masthead', brand(), session.readOnly && badge('read-only'), session.dev && badge('dev', 'info')), navigation,
      h('footer',
        h('a', {href: 'api/v1/openapi.json', title: 'The HTTP API as OpenAPI'}, icon('api'), h('span', 'HTTP API')),
        button([icon('theme'), h('span', 'Light or dark')], toggleTheme, '', {title: 'Light or dark'}),
        session.user && button([icon('logout'), h('span', `Log out ${session.user}`)], logOut, '', {title: 'Log out'}),
        h('small', `Version ${session.version}`))),
    main);
  onhashchange = () => {
    showPage();
    main.querySelector('h1').focus({preventScroll: true});
    scrollTo(0, 0);
  };
  showPage();
}

function showLogin() {
  const outcome = h('div');
  const onsubmit = event => {
    event.preventDefault();
    send('POST', 'session', valuesOf(event.target)).then(() => {
      logins.postMessage('changed');
      return start();
    }, error => update(outcome, problem({message: error.message})));
  };
  root.replaceChildren(h('form.login.card', {onsubmit}, brand(), h('h1', 'Log in'), h('p', 'Use the name and password of a user of this cluster.'),
    field('User', input('user', {required: true, autocomplete: 'username'})),
    field('Password', input('password', {type: 'password', required: true, autocomplete: 'current-password'})),
    outcome, h('button.primary', 'Log in')));
  root.querySelector('input').focus();
}

async function start() {
  try {
    session = await get('session');
  } catch (error) {
    return root.replaceChildren(h('div.login.card', brand(), problem(error), button('Try again', start, 'primary')));
  }
  session.secured && !session.user ? showLogin() : showFrame();
}

addEventListener('login-needed', () => location.reload(), {once: true});
logins.onmessage = () => location.reload();
applyTheme();
start();
