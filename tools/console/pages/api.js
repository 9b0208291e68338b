// Calls of /api/v1.

export class ApiError extends Error {
  constructor(status, {message, hint, reason}) {
    super(message);
    // The description of the API does not help a person who has filled in a form.
    Object.assign(this, {status, hint: reason === 'invalid_api_argument' ? undefined : hint});
  }
}

// A template tag that encodes each value as one segment: path`topics/${name}`.
export const path = (texts, ...values) => String.raw(texts, ...values.map(encodeURIComponent));

// Parameters without a value are left out. Each element of an array is sent, also an empty one.
export function withQuery(base, query = {}) {
  const given = Object.entries(query).filter(([, value]) => value || value === 0);
  const text = new URLSearchParams(given.flatMap(([name, value]) => [value].flat().map(each => [name, each]))).toString();
  return text ? `${base}?${text}` : base;
}

export const apiUrl = (route, query) => withQuery('api/v1/' + route, query);

// A browser would resolve a name of dots, such as the key "..". It goes into a header, and "-" takes its place.
const DOT_NAME = /(?<=\/)\.\.?(?=\/|$)/;

// `body` is sent as JSON, unless it is a Blob. Returns the response, or throws an ApiError.
export async function request(method, route, {query, body, headers, signal} = {}) {
  const content = body === undefined || body instanceof Blob ? body : new Blob([JSON.stringify(body)], {type: 'application/json'});
  const dots = route.match(DOT_NAME)?.[0];
  if (dots) headers = {...headers, 'Pessoa-Name': dots};
  const response = await fetch(apiUrl(route.replace(DOT_NAME, '-'), query), {method, body: content, headers, signal}).catch(error => {
    if (signal?.aborted) throw error;
    throw new ApiError(0, {message: 'The console does not answer', hint: "check that 'pessoa console' is still running"});
  });
  if (response.ok) return response;
  if (response.status === 401 && route !== 'session') dispatchEvent(new Event('login-needed'));
  const answer = await response.json().catch(() => ({error: {message: `Status ${response.status} from a proxy`}}));
  throw Object.assign(new ApiError(response.status, answer.error), {answer});
}

export const send = async (method, route, body, query) => (await request(method, route, {body, query})).json();
export const get = async (route, query, signal) => (await request('GET', route, {query, signal})).json();

// For previewDialog(). The answer to a dry run, whose apply() sends the same request with that answer's plan.
export async function dryRun(method, route, body, query) {
  const answer = await send(method, route, {...body, dryRun: true}, query);
  return {...answer, apply: () => send(method, route, {...body, plan: answer.plan}, query)};
}

// Yields the objects of a stream of JSON lines, several at a time.
export async function* jsonLines(response) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = '', piece; !(piece = await reader.read()).done;) {
    const lines = piece.value.split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop();
    yield lines.map(line => JSON.parse(line));
  }
}
