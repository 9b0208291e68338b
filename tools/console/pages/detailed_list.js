// A list with a filter and pages, whose rows get their details from one request each.
import {get} from './api.js';
import {h} from './dom.js';
import {pager, skipOf} from './topics.js';
import {card, input, isSorted, live, table} from './widgets.js';

const PAGE_SIZE = 25;

// `route` answers with a list under its own name, and `key` is the field that names a row. `columns` gets a function that gives a
// row's details, or nothing while they are unknown. `none` and `noMatch` make the content of an empty list.
export function detailedList(page, {route, key, columns: columnsFor, none, noMatch, hasDetails = () => true}) {
  const details = new Map(), columns = columnsFor(row => details.get(row[key]));
  const change = values => {
    page.setQuery({...page.query, skip: 0, ...values});
    list.refresh();
  };
  const list = live(page.signal, async show => {
    const {search = ''} = page.query, skip = skipOf(page), rows = (await get(route, {}, page.signal))[route];
    const matching = rows.filter(row => row[key].toLowerCase().includes(search.toLowerCase())), slice = [skip, skip + PAGE_SIZE];
    if (matching.length === 0) return card(null, null, search ? noMatch() : none());
    const render = () => card(null, null, table(columns, matching, {slice, onsort: () => change({})}),
      pager(skip, PAGE_SIZE, matching.length, next => change({skip: next})));
    // Any row may come first in another order.
    for (const {[key]: id} of (isSorted(columns) ? matching : matching.slice(...slice)).filter(hasDetails)) {
      if (!show(render())) break;
      // One that was deleted meanwhile must not hide the others.
      await get(`${route}/${encodeURIComponent(id)}`, {}, page.signal).then(found => details.set(id, found), () => details.delete(id));
    }
    return render();
  }, 3000);
  const label = `Filter by ${key}`;
  return [h('div.toolbar', input('search', {type: 'search', placeholder: label, 'aria-label': label, value: page.query.search,
    oninput: ({target}) => change({search: target.value})})), list];
}
