// handlers has the functions of each element by the type of event, so that patch can exchange them.
const handlers = new WeakMap()
const handle = e => handlers.get(e.currentTarget)?.[e.type]?.(e)

function setHandlers(element, all) {
  handlers.set(element, all)
  for (const type in all) element.addEventListener(type, handle)
}

export const copyHandlers = (from, to) => setHandlers(to, handlers.get(from))

export const flatten = children =>
  children.flat(Infinity).filter(c => c !== null && c !== undefined && c !== false)

// h makes an element. Children are elements or text, and text stays text.
export function h(name, attributes, ...children) {
  const e = document.createElement(name)
  e.append(...flatten(children))
  for (const [key, value] of Object.entries(attributes ?? {})) {
    if (key.startsWith('on')) setHandlers(e, {...handlers.get(e), [key.slice(2)]: value})
    else if (key === 'value' || key === 'checked') e[key] = value
    else if (value === true) e.setAttribute(key, '')
    else if (value !== false && value !== undefined && value !== null) e.setAttribute(key, value)
  }
  return e
}

// Characters that cannot be seen, or that change the order of those around them.
const unseen = /[\x00-\x1f\x7f-\x9f\u061c\u200b\u200e\u200f\u2028-\u202e\u2060\u2066-\u2069\ufeff]/g
const short = {'\n': '\\n', '\r': '\\r', '\t': '\\t'}

// visible shows such characters as escapes, so that two different keys never look the same.
export const visible = text => String(text).replace(unseen,
  c => short[c] ?? '\\u' + c.charCodeAt(0).toString(16).padStart(4, '0'))

// visibleLines is visible for a text whose line breaks stay.
export const visibleLines = text => text.split('\n').map(visible).join('\n')

// text is a piece of what users have stored or named.
export const text = (s, kind = 'code') => h('bdi', {class: kind}, visible(s))

// clip shortens text that would be slow to show.
export const clip = (s, most) => s.length > most ? s.slice(0, most) + '…' : s

export const plural = (n, what) => `${n.toLocaleString('en')} ${what}${n === 1 ? '' : 's'}`

export function size(bytes) {
  for (const [unit, n] of [['GB', 1e9], ['MB', 1e6], ['kB', 1e3]]) {
    if (bytes >= n) return (bytes / n).toPrecision(3) + ' ' + unit
  }
  return plural(bytes, 'byte')
}

// took writes microseconds for people.
export const took = us => us < 1000 ? us + ' µs' :
  us < 1e6 ? (us / 1e3).toPrecision(3) + ' ms' : (us / 1e6).toPrecision(3) + ' s'

const two = n => String(n).padStart(2, '0')

export function clock(at) {
  const d = new Date(at)
  return `${two(d.getHours())}:${two(d.getMinutes())}:${two(d.getSeconds())}.` +
    String(d.getMilliseconds()).padStart(3, '0')
}

// zone names the browser's time zone at a time, such as UTC+5:30.
export function zone(at) {
  const east = -new Date(at).getTimezoneOffset(), minutes = Math.abs(east)
  return !east ? 'UTC' : `UTC${east < 0 ? '-' : '+'}${Math.floor(minutes / 60)}` +
    (minutes % 60 ? ':' + two(minutes % 60) : '')
}

export function date(at) {
  const d = new Date(at)
  return `${d.getFullYear()}-${two(d.getMonth() + 1)}-${two(d.getDate())} ` +
    `${clock(at).slice(0, 8)} ${zone(at)}`
}

export const pause = ms => new Promise(done => setTimeout(done, ms))

// later returns a function that runs f once, ms after its last call.
export function later(ms, f) {
  let timer
  return () => {
    clearTimeout(timer)
    timer = setTimeout(f, ms)
  }
}

// note shows how something ended, also to those who listen.
export const note = () => h('p', {class: 'note', role: 'status'})

export function tell(note, words, bad) {
  note.textContent = words
  note.classList.toggle('bad', Boolean(bad))
}

export const objectLink = (cls, key) =>
  `#/object/${encodeURIComponent(cls)}/${encodeURIComponent(key)}`
