import {Events} from './events.js'
import {h, later} from './dom.js'
import {keptField} from './state.js'

const outcomes = ['ok', 'error', 'panic', 'moved', 'deadline', 'overloaded', 'refused', 'internal',
  'running']

const ages = {'15m': '15 minutes', '1h': '1 hour', '1d': '1 day', '7d': '7 days'}

// filterOf makes the question for a tail. "Class/begin*" means all keys that begin so.
function filterOf(fields) {
  const {object} = fields, filter = {...fields}
  const slash = object.indexOf('/')
  if (slash > 0 && object.endsWith('*')) {
    filter.object = object.slice(0, slash)
    filter.prefix = object.slice(slash + 1, -1)
  }
  return filter
}

// tailPage follows the events of the whole cluster.
export function page(_, __, signal) {
  const place = h('div', {class: 'fill'})
  let now
  const start = () => {
    if (signal.aborted) return
    now?.abort()
    now = new AbortController()
    const filter = filterOf(Object.fromEntries(new FormData(form)))
    place.replaceChildren(new Events(filter, AbortSignal.any([signal, now.signal])).element)
  }
  const again = later(300, start)
  const field = (name, label, hint) => h('label', {}, label, keptField('?' + name,
    h('input', {name, placeholder: hint, oninput: again, autocomplete: 'off',
      spellcheck: 'false'})))
  const choice = (name, label, options) => h('label', {}, label, keptField('?' + name,
    h('select', {name, onchange: again},
      options.map(([value, words]) => h('option', {value}, words)))))
  const form = h('form', {class: 'fields filter', onsubmit: e => e.preventDefault()},
    field('object', 'Objects', 'Worker, Class, Class/key or Class/prefix*'),
    field('method', 'Method', 'any'),
    choice('outcome', 'Outcome', [['', 'any'], ...outcomes.map(o => [o, o])]),
    field('search', 'Names, errors or logs contain', 'text'),
    choice('since', 'Past errors of', Object.entries(ages)))
  start()
  return h('section', {class: 'page'}, h('h1', {}, 'Tail'), form, place)
}
