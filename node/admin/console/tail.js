import {Events} from './events.js'
import {h, later} from './dom.js'

const outcomes = ['ok', 'error', 'panic', 'moved', 'deadline', 'overloaded', 'refused', 'internal',
  'running']

const ages = {'15m': '15 minutes', '1h': '1 hour', '1d': '1 day', '7d': '7 days'}

// filterOf makes the question for a tail. "Class/begin*" means all keys that begin so.
function filterOf(fields) {
  const {object = '', method, outcome, search, since} = fields
  const filter = {object, method, outcome, search, since: since || '15m'}
  const slash = object.indexOf('/')
  if (slash > 0 && object.endsWith('*')) {
    filter.object = object.slice(0, slash)
    filter.prefix = object.slice(slash + 1, -1)
  }
  return filter
}

// tailPage follows the events of the whole cluster.
export function page(_, query, signal) {
  const fields = Object.fromEntries(query)
  const place = h('div', {class: 'fill'})
  let now
  const start = () => {
    now?.abort()
    now = new AbortController()
    place.replaceChildren(
      new Events(filterOf(fields), AbortSignal.any([signal, now.signal])).element)
  }
  const again = later(300, start)
  const change = e => {
    fields[e.target.name] = e.target.value
    const used = Object.entries(fields).filter(([, value]) => value)
    history.replaceState(null, '', '#/tail' + (used.length ? '?' + new URLSearchParams(used) : ''))
    again()
  }
  const field = (name, label, hint) => h('label', {}, label,
    h('input', {name, placeholder: hint, value: fields[name] ?? '', oninput: change,
      autocomplete: 'off', spellcheck: 'false'}))
  start()
  return h('section', {class: 'page'}, h('h1', {}, 'Tail'),
    h('div', {class: 'fields'},
      field('object', 'Objects', 'Worker, Class, Class/key or Class/prefix*'),
      field('method', 'Method', 'any'),
      h('label', {}, 'Outcome', h('select', {name: 'outcome', onchange: change,
        value: fields.outcome ?? ''}, h('option', {value: ''}, 'any'),
      outcomes.map(o => h('option', {value: o}, o)))),
      field('search', 'Names, errors or logs contain', 'text'),
      h('label', {}, 'Past errors of', h('select', {name: 'since', onchange: change,
        value: Object.hasOwn(ages, fields.since) ? fields.since : '15m'},
      Object.entries(ages).map(([value, words]) => h('option', {value}, words))))),
    place)
}
