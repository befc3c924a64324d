// Shows what waits of one object: schedules, messages, expiry and index entries.
import {ask} from './api.js'
import {clip, date, h, note, plural, tell, text, visible} from './dom.js'
import {keptDoubt} from './doubt.js'
import {linkTo} from './failing.js'
import {redraw} from './live.js'

/**
 * Name is text, or what an export has for bytes that are no text.
 * @typedef {string | object} Name
 */

/**
 * @typedef {{tries: number, since?: string, next?: string, last_error?: string}} Attempts
 * @typedef {Attempts & {name: Name, method: string, cron?: string, zone?: string}} Schedule
 * @typedef {Attempts & {id: string, to: string, method: string, reply_to?: string, tag?: Name,
 *   behind?: string}} Message
 */

/**
 * Work is a part of the response to "inspect".
 * @typedef {object} Work
 * @property {Schedule[]} [schedules]
 * @property {number} [schedule_count]
 * @property {number} [schedules_failing]
 * @property {Message[]} [messages]
 * @property {number} [message_count]
 * @property {number} [messages_failing]
 * @property {string} [expiry]
 * @property {{index: string, by: unknown, value?: unknown}[]} [indexes]
 * @property {boolean} [held]
 * @property {string} [held_since]
 * @property {boolean} [held_copy]
 */

const long = 300 // characters of a name or a value

/** @param {unknown} value */
const json = value => text(clip(JSON.stringify(value), long))

/** @param {Name} name */
const named = name => typeof name === 'string' ? text(clip(name, long)) : json(name)

/**
 * workFacts returns rows for the facts of an object: name, value, and whether that is bad.
 * @param {Work} work
 * @returns {unknown[][]}
 */
export function workFacts({held, held_since, held_copy, expiry, indexes = []}) {
  return [
    ...held ? [['Held', held_since ?
      `as of ${date(held_since)}${held_copy ? ', as a copy from a rewind' : ''}: its alarm, ` +
      'schedules, messages and expiry wait' :
      'schedules, messages and expiry wait until its import is repeated and ' +
      'succeeds; in a copy of dev --from, they need --alarms', true]] : [],
    ...expiry ? [['Expires', date(expiry)]] : [],
    ...indexes.map(e => ['Index', [text(e.index), ' by ', json(e.by),
      ...e.value === undefined ? [] : [', value ', json(e.value)]]]),
  ]
}

/** @param {Attempts} a */
const attempts = a => [
  a.tries > 0 && h('div', {class: 'bad'},
    `Failed ${plural(a.tries, 'time')} since ${date(a.since)}, again at ${date(a.next)}`),
  a.last_error && h('div', {}, h('span', {class: 'dim'}, 'Last error: '), text(a.last_error, '')),
]

/**
 * list returns a list with its heading, or nothing if it is empty.
 * @param {string} title
 * @param {HTMLElement[]} items
 * @param {number} count
 * @param {number} failing
 */
const list = (title, items, count = 0, failing = 0) => count ? [
  h('h2', {}, title),
  h('p', {class: 'dim'}, `${count.toLocaleString('en')} waiting`,
    failing > 0 && `, ${failing.toLocaleString('en')} of them failing`,
    items.length < count && `; these are the first ${items.length}`, '.'),
  h('ul', {class: 'stored ' + title.toLowerCase()}, items),
] : []

/** @param {Schedule} s */
const schedule = s => h('li', {'data-key': JSON.stringify(s.name)},
  h('div', {}, named(s.name), ' runs ', text(s.method),
    s.cron?.startsWith('every ') ? [' ', text(s.cron)] :
      s.cron && [' by ', text(s.cron), ' in ', visible(s.zone || 'UTC')],
    !s.tries && `, next at ${date(s.next)}`),
  attempts(s))

/**
 * workView shows an object's schedules and messages. Only a second click drops a message.
 * @param {string} object Class/key
 * @param {() => void} changed
 * @param {AbortSignal} signal
 * @returns {{element: HTMLElement, show: (work: Work) => void}}
 */
export function workView(object, changed, signal) {
  const schedules = h('div', {}), messages = h('div', {})
  const said = note(), attempt = keptDoubt('request to drop a message', said)
  const offer = h('div', {class: 'offer'})

  /** @param {Message} m */
  async function drop(m) {
    offer.replaceChildren()
    tell(said, 'Dropping…')
    try {
      await attempt(() => ask('drop', {object, message: m.id}, signal))
      tell(said, `The message ${m.id} was dropped.`)
    } catch (e) {
      const {message} = /** @type {Error} */ (e)
      if (!signal.aborted) tell(said, visible(clip(message, 2000)), true)
    }
    changed()
  }

  /** @param {Message} m */
  function propose(m) {
    tell(said, '')
    const cancel = h('button', {onclick: () => offer.replaceChildren()}, 'Cancel')
    offer.replaceChildren(
      h('p', {}, 'Drop the message ', text(m.id), ' to ', text(clip(m.to, long)), '? ',
        m.reply_to && [text(m.reply_to), ' gets the error “dropped”. '], 'This cannot be undone.'),
      h('button', {class: 'main', onclick: () => drop(m)}, 'Drop'), cancel)
    cancel.focus()
  }

  /** @param {Message} m */
  const message = m => h('li', {'data-key': m.id},
    h('button', {class: 'quiet', 'aria-label': `Drop the message ${m.id}`,
      onclick: () => propose(m)}, 'Drop…'),
    h('div', {}, text(m.id), ' to ', linkTo(m.to), ' ', text(m.method),
      m.reply_to && [', reply to ', text(m.reply_to), m.tag && [' with the tag ', named(m.tag)]]),
    m.behind && h('div', {class: 'dim'}, 'Waits behind ', text(m.behind)),
    attempts(m))

  return {
    element: h('div', {class: 'work'}, schedules, messages, offer, said),
    show({schedules: s = [], messages: m = [], ...n}) {
      redraw(schedules, [s, n.schedule_count, n.schedules_failing],
        () => list('Schedules', s.map(schedule), n.schedule_count, n.schedules_failing))
      redraw(messages, [m, n.message_count, n.messages_failing],
        () => list('Messages', m.map(message), n.message_count, n.messages_failing))
    },
  }
}
