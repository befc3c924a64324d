// Shows the findings of the operation "health". The node finds the problems; no rule is here.
import {h, plural, text} from './dom.js'
import {linkTo} from './failing.js'
import {keptOpen} from './state.js'

/**
 * @typedef {object} Finding
 * @property {string} cause
 * @property {string} problem
 * @property {string} advice
 * @property {boolean} [note]
 * @property {string[]} [nodes]
 * @property {string[]} [objects]
 */

/** @param {Finding} f */
export const isUpdate = f => f.cause === 'mixed-builds'

/** @param {Finding} f */
export const isFault = f => !f.note && !isUpdate(f)

/** @param {string} s */
const sentence = s => s.replace(/^[a-z]+([ ,]|$)/, word => word[0].toUpperCase() + word.slice(1)) +
  (/[.?!]$/.test(s) ? '' : '.')

/**
 * drawFindings returns a list of the faults, one for an update, and one of the notes.
 * @param {Finding[]} findings
 * @returns {HTMLElement[]}
 */
export function drawFindings(findings) {
  return Object.entries({
    problems: findings.filter(isFault),
    update: findings.filter(isUpdate),
    notes: findings.filter(f => f.note && !isUpdate(f)),
  }).filter(([, some]) => some.length)
    .map(([name, some]) => h('ul', {class: name + ' findings'}, some.map(draw)))
}

/**
 * draw turns the objects that the text names into links, and folds away the others.
 * @param {Finding} f
 */
function draw(f) {
  const others = [...f.objects ?? []], parts = []
  let rest = sentence(f.problem)
  for (let at; others.length && (at = rest.indexOf(others[0])) >= 0; others.shift()) {
    parts.push(text(rest.slice(0, at), ''), linkTo(others[0]))
    rest = rest.slice(at + others[0].length)
  }
  return h('li', {'data-key': f.cause}, f.note && 'Note: ',
    h('b', {}, isUpdate(f) && 'An update is in progress. ', parts, text(rest, '')),
    others.length > 0 && h('details', keptOpen(f.cause),
      h('summary', {}, plural(others.length, 'more object')),
      h('div', {class: 'links'}, others.map(o => linkTo(o)))),
    f.advice && h('div', {}, text(sentence(f.advice), '')))
}
