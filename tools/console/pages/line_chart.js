// A chart of one figure over the last minutes. The samples live in the browser, and survive a change of page.
import {h} from './dom.js';
import {clockTime, count} from './format.js';

const WINDOW_MS = 5 * 60e3, SHORTEST_WINDOW_MS = 30e3;
const histories = new Map();

// The element's add(value) appends a sample.
export function lineChart(key, label, signal) {
  if (!histories.has(key)) histories.set(key, []);
  const points = histories.get(key);
  if (points.length > 0) points.push({x: Date.now(), y: null}); // nothing was sampled on other pages
  const canvas = h('canvas', {role: 'img', 'aria-label': label});
  const box = h('div.chart', canvas);
  const style = () => getComputedStyle(canvas); // the style sheet gives the colours of the theme
  const ticks = {color: () => style().color, font: {family: getComputedStyle(document.body).fontFamily, size: 11}};
  const chart = new Chart(canvas, {
    type: 'line',
    data: {datasets: [{label, data: points, fill: true, pointRadius: 0, borderWidth: 2, cubicInterpolationMode: 'monotone',
      borderColor: () => style().caretColor, backgroundColor: () => style().outlineColor}]},
    options: {
      animation: false, maintainAspectRatio: false, interaction: {intersect: false, mode: 'index'},
      plugins: {legend: {display: false}, tooltip: {displayColors: false, callbacks: {title: ([item]) => clockTime(item.parsed.x)}}},
      scales: {
        x: {type: 'linear', min: Date.now() - SHORTEST_WINDOW_MS, max: Date.now(), grid: {display: false, drawBorder: false},
          ticks: {...ticks, callback: clockTime, maxTicksLimit: 7, maxRotation: 0, includeBounds: false}},
        y: {beginAtZero: true, suggestedMax: 4, grace: '10%', grid: {color: () => style().borderTopColor, drawBorder: false},
          ticks: {...ticks, callback: count, maxTicksLimit: 5, precision: 0}},
      },
    },
  });
  signal.addEventListener('abort', () => chart.destroy());
  box.add = value => {
    if (signal.aborted) return;
    const now = Date.now();
    points.push({x: now, y: value});
    while (points[0].x < now - WINDOW_MS) points.shift();
    Object.assign(chart.options.scales.x, {min: Math.min(points[0].x, now - SHORTEST_WINDOW_MS), max: now});
    chart.update();
  };
  return box;
}
