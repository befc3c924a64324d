// Draws charts as SVG. A picture is one unit wide for each step and 100 high, and is stretched to
// its box. Labels are HTML, which would otherwise be stretched too.
import {h} from './dom.js'

/** @typedef {import('./listing.js').Figures} Figures */

/**
 * @typedef {object} Scale
 * @property {(value: number) => number} place the distance from the top, from 0 to 100
 * @property {number[]} ticks the values that get a line and a label
 */

/** @type {(name: string, attributes: Record<string, unknown>, ...children: Node[]) => Element} */
export function svg(name, attributes, ...children) {
  const e = document.createElementNS('http://www.w3.org/2000/svg', name)
  for (const [key, value] of Object.entries(attributes)) e.setAttribute(key, String(value))
  e.append(...children)
  return e
}

/** @type {(steps: number, ...shapes: Node[]) => Element} */
export const picture = (steps, ...shapes) => svg('svg',
  {viewBox: `0 0 ${steps} 100`, preserveAspectRatio: 'none', 'aria-hidden': 'true'}, ...shapes)

/** @type {(kind: string, parts: string[]) => Element} */
export const path = (kind, parts) => svg('path', {class: kind, d: parts.join('')})

/**
 * countScale reaches from 0 to a round number, whose half is whole too.
 * @param {number[]} values
 * @returns {Scale}
 */
export function countScale(values) {
  const half = Math.max(2, ...values) / 2, unit = 10 ** Math.floor(Math.log10(half))
  const top = 2 * Math.min(...[1, 1.5, 2, 3, 4, 5, 10].map(n => n * unit)
    .filter(n => n >= half && Number.isInteger(n)))
  // One error must show beside a thousand.
  return {place: n => n ? 100 - Math.max(3, 100 * n / top) : 100, ticks: [0, top / 2, top]}
}

/**
 * timeScale is logarithmic: the slowest requests often take a hundred times as long as most.
 * @param {number[]} values in milliseconds, above 0
 * @returns {Scale}
 */
export function timeScale(values) {
  const powers = (values.length ? values : [10, 100]).map(Math.log10)
  const low = Math.ceil(Math.min(...powers)) - 1
  const each = Math.ceil((Math.ceil(Math.max(...powers)) - low) / 2)
  const ticks = [0, 1, 2].map(i => 10 ** (low + i * each))
  return {place: ms => 100 - 50 * (Math.log10(ms) - low) / each, ticks}
}

/** @type {(kind: string, values: number[], scale: Scale, width?: number) => Element} */
export const bars = (kind, values, {place}, width = 1) => path('bars ' + kind,
  values.map((n, i) => n ? `M${i} 100V${place(n).toFixed(1)}h${width}V100z` : ''))

/**
 * line leaves a gap for each value that is 0. A value between two gaps would be too small to see,
 * and gets a dot.
 * @type {(kind: string, values: number[], scale: Scale) => Element}
 */
export const line = (kind, values, {place}) => svg('g', {class: kind},
  path('line', values.map((n, i) =>
    !n ? '' : `${values[i - 1] ? 'V' : `M${i} `}${place(n).toFixed(1)}h1`)),
  path('line dots', values.map((n, i) =>
    !n || values[i - 1] || values[i + 1] ? '' : `M${i + .5} ${place(n).toFixed(1)}h.01`)))

/**
 * label places a text at a percentage of its box. The policy of the pages allows no attribute
 * "style".
 * @type {(words: string, side: 'left' | 'top', percent: number) => HTMLElement}
 */
export function label(words, side, percent) {
  const e = h('span', {}, words)
  e.style[side] = percent + '%'
  return e
}

/**
 * sparkline shows the sum of some series, with the errors in red.
 * @param {...(Figures | undefined)[]} series
 */
export function sparkline(...series) {
  /** @param {'requests' | 'errors'} field */
  const sum = field => series[0].map((_, i) => series.reduce((n, s) => n + (s[i]?.[field] ?? 0), 0))
  const events = sum('requests'), top = Math.max(...events)
  /** @type {Scale} */
  const scale = {place: n => 100 - Math.max(12, 100 * n / top), ticks: []}
  return picture(events.length, path('grid', [`M0 100h${events.length}`]),
    bars('counted', events, scale, .75), bars('failed', sum('errors'), scale, .75))
}
