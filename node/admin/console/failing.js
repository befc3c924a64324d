// Leads to the objects that have had errors, for somebody who does not know their keys.
import {ask} from './api.js'
import {clip, date, h, objectLink, pause, plural, text} from './dom.js'
import {cluster, watch} from './health.js'
import {badge, brief} from './outcome.js'
import {patch} from './patch.js'
import {kept} from './state.js'

/**
 * @typedef {object} Failing
 * @property {{object: string, errors: number, of_worker?: boolean,
 *   gravest: import('./outcome.js').Failure}[]} objects
 * @property {boolean} [more]
 * @property {string[]} [silent]
 */

const every = 3000 // milliseconds
const rows = 10 // of the table, until somebody asks for all
const links = 5 // on a line
const long = 80 // characters of a name

/**
 * linkTo returns a link to the page of an object.
 * @param {string} object Class/key
 * @param {string} name
 * @returns {HTMLElement}
 */
export function linkTo(object, name = object) {
  const slash = object.indexOf('/')
  return h('a', {href: objectLink(object.slice(0, slash), object.slice(slash + 1))},
    text(clip(name, long)))
}

/** @param {string} event a Worker, a slash, and a path, a queue or a cron trigger */
const linkToWorker = event =>
  h('a', {href: '#/workers/' + encodeURIComponent(event.split('/')[0])}, text(clip(event, 200)))

/**
 * follow calls show whenever the list has changed. If the node refuses, it says why.
 * @param {string} cls '' for all classes
 * @param {(failing: Failing, refusal?: string) => void} show
 * @param {AbortSignal} signal
 */
async function follow(cls, show, signal) {
  for (let shown; !signal.aborted; await pause(every)) {
    if (document.hidden && shown) continue
    /** @type {[Failing, string?] | null} */
    const now = await ask('failing', {class: cls}, signal).then(failing => [failing],
      e => e.status === 403 ? [{objects: []}, e.message] : null)
    if (!now || JSON.stringify(now) === shown) continue
    shown = JSON.stringify(now)
    show(...now)
  }
}

/**
 * failingTable shows the objects of all classes, the gravest first. It leaves out those that the
 * findings above it name.
 * @param {AbortSignal} signal
 * @returns {HTMLElement}
 */
export function failingTable(signal) {
  const element = h('div', {class: 'failing'})
  const all = kept('all failing', false)
  /** @type {[Failing, string?] | undefined} */
  let known
  const show = () => {
    if (!known) return
    const [failing, refusal] = known, {more, silent} = failing
    const findings = /** @type {{objects?: string[]}[] | null} */ (cluster.findings)
    const named = new Set(findings?.flatMap(f => f.objects ?? []))
    const objects = failing.objects.filter(o => !named.has(o.object))
    const shown = all.value ? objects : objects.slice(0, rows)
    const notes = [
      refusal ? `They cannot be shown: ${refusal}.` : !objects.length &&
        (failing.objects.length ? 'None but those above.' : 'None in the last hour.'),
      all.value && more && 'There are more.',
      silent && `The errors of ${plural(silent.length, 'node')} are not known.`,
    ].filter(Boolean)
    patch(element, h('h2', {}, 'Objects with recent errors'), h('div', {},
      shown.length > 0 && h('table', {},
        h('thead', {}, h('tr', {},
          ['Object', 'Errors', 'Gravest error', 'At'].map(t => h('th', {}, t)))),
        h('tbody', {}, shown.map(({object, errors, gravest: e, of_worker}) => h('tr',
          {'data-key': object},
          h('td', {}, of_worker ? linkToWorker(object) : linkTo(object)),
          h('td', {}, errors),
          h('td', {}, badge(e), ' ', text(clip(`${e.method}: ${brief(e.error, object)}`, 200), '')),
          h('td', {class: 'dim'}, date(e.at)))))),
      shown.length < objects.length && h('button', {onclick: () => {
        all.value = true
        show()
      }}, `Show ${objects.length - shown.length} more`),
      notes.length > 0 && h('p', {class: 'dim'}, notes.join(' '))))
  }
  follow('', (...now) => {
    known = now
    show()
  }, signal)
  watch(show, signal)
  return element
}

/**
 * failingLine names the gravest objects of one class.
 * @param {string} cls
 * @param {AbortSignal} signal
 * @returns {HTMLElement}
 */
export function failingLine(cls, signal) {
  const element = h('p', {class: 'note recent'})
  follow(cls, ({objects, more}) => {
    const rest = objects.length - links
    patch(element, objects.length ? [
      h('span', {class: 'dim'}, 'Recent errors:'),
      ...objects.slice(0, links).map(({object, gravest}) =>
        h('span', {'data-key': object}, linkTo(object, object.slice(cls.length + 1)), ' ',
          badge(gravest))),
      rest > 0 ? h('span', {class: 'dim'}, `and ${more ? 'over ' : ''}${rest} more`) : '',
    ] : [])
  }, signal)
  return element
}
