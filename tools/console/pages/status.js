// The report of `pessoa status`: what needs attention, worst first.
import {path} from './api.js';
import {h} from './dom.js';
import {count} from './format.js';
import {badge, card, commandLine, link, notice, withRecordLinks} from './widgets.js';

const TONES = {failed: 'bad', unknown: 'warn', hidden: '', warning: 'warn'};
// Of each severity and part, so that many findings of one kind hide no other kind.
const SHOWN_MAX = 3;

// The title and the route of each part's page, and whether that has a page for each name.
const PAGES = {
  bucket: ['Bucket', 'bucket'],
  mirrors: ['Mirrors', 'mirrors', true],
  connectors: ['Connectors', 'connectors'],
  queries: ['Streams', 'streams'],
  queues: ['Queues', 'queues', true],
  groups: ['Consumer groups', 'groups', true],
};

function pageLink(part, name) {
  const [title, route, hasDetails] = PAGES[part] ?? [];
  return title && link(hasDetails && name ? path`${route}/${name}` : route, title);
}

function byKind(findings) {
  const kinds = new Map();
  for (const each of findings) {
    const kind = `${each.severity} ${each.part}`;
    (kinds.get(kind) ?? kinds.set(kind, []).get(kind)).push(each);
  }
  return [...kinds.values()];
}

// Neighbours with the same remedy share it.
const messages = findings => findings.map(({message, remedy}, i) =>
  h('p', withRecordLinks(message), remedy && remedy !== findings[i + 1]?.remedy && h('small.block', `Remedy: ${remedy}`)));

// Findings with the same command share a row.
const byCommand = findings => [...Map.groupBy(findings, each => each.command)];

function kindRows(findings) {
  const [{severity, part}] = findings, rows = byCommand(findings.slice(0, SHOWN_MAX)), rest = findings.slice(SHOWN_MAX);
  const others = rest.length > 0 && h('details', h('summary', h('small', `and ${count(rest.length)} more of this kind`)),
    h('ul.findings', byCommand(rest).map(([command, own]) => h('li', messages(own), command && commandLine(command)))));
  return rows.map(([command, own], i) => h('li', badge(severity, TONES[severity]),
    h('div', messages(own), command && commandLine(command), i === rows.length - 1 && others), h('span', pageLink(part, own[0].name))));
}

function title({ok, parts}) {
  if (parts.cluster === 'failed') return 'The cluster is unhealthy';
  if (Object.values(parts).includes('failed')) return 'Something has failed';
  return ok ? 'Nothing has failed' : 'Not everything could be examined';
}

export function statusCard(report) {
  if (report.findings.length === 0) {
    return notice('good', 'Nothing needs attention', 'The cluster is healthy, and no bucket, mirror, connector, query, queue or group is in trouble.');
  }
  const counts = Object.keys(TONES).map(severity => [severity, report.findings.filter(each => each.severity === severity).length]);
  return card(title(report),
    counts.map(([severity, number]) => number > 0 && badge(`${count(number)} ${severity}${severity === 'warning' && number > 1 ? 's' : ''}`, TONES[severity])),
    h('ul.findings', byKind(report.findings).map(kindRows)));
}
