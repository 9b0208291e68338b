// Builds and updates elements. Strings always become text nodes, so nothing from the cluster can be markup.

// Control and direction characters could hide or reorder text. Tabs and line feeds stay.
const INVISIBLE = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u061c\u200b\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]/g;

export function visible(text) {
  return String(text).replace(INVISIBLE, c => '\\u' + c.charCodeAt(0).toString(16).padStart(4, '0'));
}

function toNodes(children) {
  return children.flat(Infinity).filter(child => child != null && child !== false)
    .map(child => child instanceof Node ? child : document.createTextNode(visible(child)));
}

function build(create, selector, rest) {
  const [tag, ...classes] = selector.split('.');
  const element = create(tag);
  element.classList.add(...classes.filter(Boolean));
  if (classes.length === 0) element.removeAttribute('class');
  const attributes = rest[0]?.constructor === Object ? rest.shift() : {};
  element.handlers = {};
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith('on')) element[name] = element.handlers[name] = value;
    else if (value != null && value !== false) element.setAttribute(name, value === true ? '' : value);
  }
  element.append(...toNodes(rest));
  return element;
}

// h('a.button', {href, onclick}, 'text', child, [more]); the attributes may be left out.
export const h = (selector, ...rest) => build(tag => document.createElement(tag), selector, rest);
export const svg = (selector, ...rest) => build(tag => document.createElementNS('http://www.w3.org/2000/svg', tag), selector, rest);

function patch(old, fresh) {
  if (old.nodeName !== fresh.nodeName) return old.replaceWith(fresh);
  if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== fresh.data) old.data = fresh.data;
    return;
  }
  // The user decides whether details are open.
  for (const {name} of [...old.attributes]) if (name !== 'open' && !fresh.hasAttribute(name)) old.removeAttribute(name);
  for (const {name, value} of fresh.attributes) if (name !== 'open' && old.getAttribute(name) !== value) old.setAttribute(name, value);
  for (const name in {...old.handlers, ...fresh.handlers}) old[name] = fresh.handlers[name] ?? null;
  old.handlers = fresh.handlers;
  update(old, [...fresh.childNodes]);
}

// Changes only what differs, so that focus, selection and scroll positions survive a refresh.
export function update(parent, ...children) {
  const old = [...parent.childNodes], fresh = toNodes(children);
  fresh.forEach((node, i) => old[i] ? patch(old[i], node) : parent.append(node));
  old.slice(fresh.length).forEach(node => node.remove());
}
