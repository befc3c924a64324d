// Keeps what the user has chosen on a page in the page's entry of the browser's history, so that it
// outlasts a reload and Back. No other file writes to the history.
//
// A page restores fields and results from here, but never acts on them: a reload must not repeat a
// call or a deployment. Nothing may keep a secret or a token, because the browser writes its
// history to disk and a page cannot erase other entries.
import {parse} from './api.js'

/**
 * @typedef {object} Entry
 * @property {string} path the address without its query
 * @property {URLSearchParams} query
 * @property {Record<string, string>} values as JSON, by name
 * @property {string | null} login
 */

const longest = 2 << 20 // characters of a value
// Chromium ignores navigations for a while after 200 in ten seconds, and counts each write as one.
const burst = 140, burstTime = 10_000, slowPause = 250

/** @type {Entry} */
let current = read()
let isOpen = false // the browser is still at the current entry
/** @type {number[]} the times of the latest writes */
let writes = []
/** @type {ReturnType<typeof setTimeout> | undefined} */
let timer

/** @returns {Entry} */
function read() {
  const [path, ...query] = location.hash.split('?')
  // Whoever logs in next may have fewer rights, and must not see these results.
  const login = localStorage.getItem('login')
  const values = history.state?.login === login ? history.state.values : {}
  return {path, query: new URLSearchParams(query.join('?')), values, login}
}

/** @param {Entry} entry */
const addressOf = ({path, query}) => path + (query.size ? '?' + query : '')

function write() {
  clearTimeout(timer)
  timer = undefined
  if (!isOpen) return

  writes.push(performance.now())
  try {
    history.replaceState({login: current.login, values: current.values}, '', addressOf(current))
  } catch { // Safari allows fewer writes
    timer = setTimeout(write, burstTime / 10)
  }
}

function save() {
  writes = writes.filter(at => at > performance.now() - burstTime)
  if (writes.length < burst) write()
  else timer ??= setTimeout(write, slowPause)
}

for (const type of ['click', 'beforeunload']) addEventListener(type, () => timer && write(), true)

/** openEntry begins the page that the address names, and returns the parts of the address. */
export function openEntry() {
  current = read()
  isOpen = true
  save()
  return {path: current.path, query: new URLSearchParams(current.query)}
}

/** @param {() => void} show is called when the browser has moved to another entry */
export function watchHistory(show) {
  addEventListener('popstate', () => {
    // A link to the same address replaces the entry by an empty one.
    if (isOpen && !history.state && location.hash === addressOf(current)) return save()
    isOpen = false
    setTimeout(show)
  })
}

/**
 * openWith goes to another page, and gives it some of this page's values.
 * @param {string} address
 * @param {string[]} names
 */
export function openWith(address, names) {
  const values = Object.fromEntries(Object.entries(current.values)
    .filter(([name]) => names.includes(name)))
  history.pushState({login: current.login, values}, '', address)
  dispatchEvent(new Event('popstate'))
}

/**
 * kept returns a variable of the current page. Assign to its value: a change within the value is
 * not noticed. A name that begins with ? is a text in the address, so links can have it too.
 * @template T
 * @param {string} name
 * @param {T} initial
 * @returns {{value: T}}
 */
export function kept(name, initial) {
  const entry = current, parameter = name.startsWith('?') && name.slice(1)
  let value = parameter ? entry.query.get(parameter) ?? initial :
    Object.hasOwn(entry.values, name) ? parse(entry.values[name]) : initial
  return {
    get value() { return value },
    set value(now) {
      value = now
      const json = JSON.stringify(now)
      const isKept = now !== initial && json.length <= longest
      if (parameter && isKept) entry.query.set(parameter, String(now))
      else if (parameter) entry.query.delete(parameter)
      else if (json === entry.values[name]) return
      else if (isKept) entry.values[name] = json
      else delete entry.values[name]
      if (entry === current) save()
    },
  }
}

/**
 * keptField restores a field, and keeps what is typed or chosen in it.
 * @template {HTMLInputElement | HTMLTextAreaElement | HTMLSelectElement} F
 * @param {string} name
 * @param {F} field
 * @param {(typed: string) => string} [censor] returns the part that may be kept
 * @returns {F}
 */
export function keptField(name, field, censor = typed => typed) {
  const any = /** @type {any} */ (field)
  const property = field.type === 'checkbox' ? 'checked' : 'value'
  const initial = any[property], variable = kept(name, initial)
  any[property] = variable.value
  if (any.selectedIndex < 0) any.value = initial

  const keep = () => {
    variable.value = property === 'checked' ? any.checked :
      censor(field.value).replace(/rf1_\S*/g, '') // a token, pasted by mistake
  }
  for (const type of ['input', 'change']) field.addEventListener(type, keep, true)
  return field
}

/**
 * setField changes a kept field as if the user had.
 * @param {HTMLInputElement | HTMLSelectElement} field
 * @param {string | boolean} value
 */
export function setField(field, value) {
  Object.assign(field, typeof value === 'boolean' ? {checked: value} : {value})
  field.dispatchEvent(new Event('change'))
}

/**
 * keptOpen returns the attributes of a details element that stays open.
 * @param {string} name
 */
export function keptOpen(name) {
  const variable = kept('open ' + name, false)
  return {open: variable.value, ontoggle: (/** @type {ToggleEvent} */ e) => {
    variable.value = e.newState === 'open'
  }}
}
