// The forms that try the preview of a Worker, and what it answers and logs.
import {ask} from './api.js'
import {clip, clock, h, note, pause, tell, text, visible} from './dom.js'
import {buildTime} from './drafts.js'
import {say} from './live.js'
import {kept, keptField, keptOpen, setField} from './state.js'

/** @typedef {{worker: string, classes: string[] | null, ends: string}} Info */
/**
 * @typedef {{status: number, headers: string[][] | null, body: string, binary?: boolean,
 *   cut?: boolean}} Answer
 */
/**
 * @typedef {{number?: number, time: string | number, kind: string, level?: string,
 *   object?: string, socket?: number, text: string}} Happening
 */

/** @typedef {{response?: Answer, json?: string, error?: string}} Result */

const keptLines = 500, shownChars = 100_000

/** @type {(label: string, field: HTMLElement, kind?: string) => HTMLElement} */
const labelled = (label, field, kind) => h('label', {class: kind}, label, field)

/** @type {(form: string, name: string, value?: string) => HTMLInputElement} */
const input = (form, name, value = '') => keptField(`preview ${form} ${name}`,
  h('input', {name, value, autocomplete: 'off', spellcheck: 'false'}))

/** @param {string} header its name, or a whole line */
const isCredential = header => /^[^:]*(auth|cookie|token|key|secret|password|jwt)/i.test(header)

/** @param {string} lines */
const withoutCredentials = lines => lines.split('\n').filter(l => !isCredential(l)).join('\n')

/** @param {string} lines */
const headersOf = lines => lines.split('\n').filter(line => line.trim()).map(line => {
  const at = line.indexOf(':')
  if (at < 1) throw new Error(`cannot read the header “${line}”: want Name: value`)
  return [line.slice(0, at).trim(), line.slice(at + 1).trim()]
})

/** @param {Answer} r */
function answerOf(r) {
  const headers = r.headers ?? []
  const isPage = headers.some(([name, value]) =>
    name.toLowerCase() === 'content-type' && /^\s*text\/html/i.test(value))
  const body = h('pre', {class: 'body'}, r.binary ? '(not text)' : clip(r.body, shownChars))
  /** @type {HTMLIFrameElement | false} */
  const frame = isPage && h('iframe', {sandbox: 'allow-scripts', src: 'frame.html',
    title: 'The response as a page, without scripts',
    // The frame has no origin that could be named.
    onload: () => frame && frame.contentWindow?.postMessage(r.body, '*')})
  return [h('b', {class: r.status >= 400 ? 'bad' : null}, `Status ${r.status}`,
    r.cut && ' (only the beginning of the body)'),
  h('details', keptOpen('response headers'), h('summary', {}, 'Headers'),
    h('pre', {}, headers.map(pair => pair.join(': ')).join('\n'))),
  ...frame ? [frame, h('details', keptOpen('source'), h('summary', {}, 'Source'), body)] :
    [body]]
}

/**
 * previewPanel returns the panel. It is hidden until this node has a preview of the Worker.
 * @param {string} worker
 * @param {(message: string) => (Node | string)[]} linked makes links of places in the code
 * @param {AbortSignal} signal
 */
export function previewPanel(worker, linked, signal) {
  const state = note(), result = h('div', {class: 'result', role: 'status', hidden: true})
  const log = h('ul', {class: 'logs', role: 'log', tabindex: 0, 'aria-label': 'Log'})
  const chosenClass = kept('preview class', ''), socket = kept('preview socket', 0)
  const last = kept('preview result', /** @type {Result} */ ({}))
  const classes = h('select', {name: 'class',
    onchange: () => { chosenClass.value = classes.value }})
  let after = 0, running = false, known = ''

  /**
   * @param {object} fields
   * @param {string} [argument] JSON, whose numbers must not be rounded
   */
  async function step(fields, argument) {
    const body = JSON.stringify({worker, ...fields})
    const answer = await ask('worker-preview',
      argument ? `{"argument":${argument},${body.slice(1)}` : body, signal, buildTime)
    /** @type {Info | null} */
    const info = answer.preview?.worker === worker ? answer.preview : null
    running = Boolean(info)
    forms.disabled = stop.disabled = !running
    element.hidden &&= !running
    say(state, info ? 'It works on copies of the cluster’s objects, but has the real secrets, ' +
      `and its fetch reaches real servers. It ends at ${clock(info.ends).slice(0, 5)}.` :
      'The preview has ended.')
    if (info && known !== String(info.classes)) {
      known = String(info.classes)
      classes.replaceChildren(...(info.classes ?? []).map(c =>
        h('option', {value: c, selected: c === chosenClass.value}, visible(c))))
    }
    return answer
  }

  /** @param {Happening} e */
  function write(e) {
    const atEnd = log.scrollHeight - log.scrollTop - log.clientHeight < 30
    const what = e.socket ? `socket ${e.socket} ${e.kind}` : e.level?.toLowerCase() ?? e.kind
    log.append(h('li', {class: e.kind === 'error' || e.level === 'ERROR' ? 'error' : null},
      h('small', {}, clock(e.time), ' ', what, ' ', e.object && text(e.object, ''), ' '),
      h('span', {class: 'code'}, linked(clip(e.text, 10_000)))))
    if (log.childElementCount > keptLines) log.firstElementChild.remove()
    if (atEnd) log.scrollTop = log.scrollHeight
  }

  /** @param {number} now */
  function setSocket(now) {
    if (socket.value !== now) socket.value = now
    say(connect, now ? 'Close' : 'Open')
    send.disabled = !now
  }

  /** @type {Set<number>} a socket may close before the answer that names it arrives */
  const closed = new Set()
  async function follow() {
    for (let first = true; !signal.aborted; first = false, await pause(500)) {
      if (!first && (!running || document.hidden)) continue
      try {
        /** @type {{events?: Happening[], preview: Info | null}} */
        const {events = [], preview} = await step({do: 'events', after})
        for (const e of events.filter(e => (e.number ?? 0) > after)) {
          after = e.number ?? after
          if (e.kind === 'close') closed.add(e.socket ?? 0)
          if (!element.hidden && (preview?.worker ?? worker) === worker) write(e)
        }
        if (closed.has(socket.value) || !running) setSocket(0)
      } catch (e) {
        tell(state, visible(/** @type {Error} */ (e).message), true)
      }
    }
  }

  /** @param {Result} r */
  function showResult({response, json, error}) {
    result.replaceChildren(...response ? answerOf(response) : json ? [h('pre', {}, json)] :
      error ? [h('pre', {class: 'bad'}, linked(error))] : [])
    result.hidden = !result.hasChildNodes()
  }

  /**
   * @param {() => Promise<Result | void>} work
   * @returns {(e: Event) => Promise<void>}
   */
  const attempt = work => async e => {
    e.preventDefault()
    result.hidden = false
    result.replaceChildren('Waiting…')
    /** @type {Result} */
    const r = await work().catch(e => ({error: clip(e.message, shownChars)})) ?? {}
    showResult(r)
    result.scrollIntoView({block: 'nearest'})
    last.value = !r.response ? r : {response: {...r.response,
      headers: r.response.headers?.filter(([name]) => !isCredential(name)) ?? null}}
  }

  const verb = input('request', 'verb', 'GET'), path = input('request', 'path', '/')
  const headers = keptField('preview headers',
    h('textarea', {name: 'headers', rows: 2, placeholder: 'Name: value'}), withoutCredentials)
  const body = keptField('preview body', h('textarea', {name: 'body', rows: 2}))
  const request = h('form', {id: 'request', onsubmit: attempt(async () =>
    ({response: (await step({do: 'fetch', method: verb.value.trim().toUpperCase(),
      path: path.value, headers: headersOf(headers.value), body: body.value})).response}))},
  h('div', {class: 'fields'}, labelled('Request', verb, 'narrow'), labelled('Path', path, 'wide'),
    h('button', {}, 'Send')),
  h('details', keptOpen('request headers'), h('summary', {}, 'Headers and body'),
    labelled('Headers', headers), labelled('Body', body)))

  const key = input('call', 'key'), method = input('call', 'method')
  const argument = input('call', 'argument')
  key.required = method.required = true
  const call = h('form', {id: 'call', class: 'fields', onsubmit: attempt(async () => {
    const json = argument.value.trim()
    try {
      if (json) JSON.parse(json)
    } catch {
      throw new Error('cannot read the argument: want JSON, such as 1, "text" or {"a": true}')
    }
    const answer = await step({do: 'call', class: classes.value, key: key.value,
      method: method.value.trim()}, json)
    return {json: clip(JSON.stringify(answer.result ?? null, null, 2), shownChars)}
  })}, labelled('Call', classes), labelled('Key', key), labelled('Method', method),
  labelled('JSON argument', argument), h('button', {}, 'Call'))

  const address = input('socket', 'path', '/'), message = input('send', 'text')
  const connect = h('button', {}, 'Open'), send = h('button', {disabled: true}, 'Send')
  const opening = h('form', {id: 'socket', class: 'fields', onsubmit: attempt(async () => {
    const answer = await step(socket.value ? {do: 'close', socket: socket.value} :
      {do: 'open', path: address.value})
    setSocket(answer.socket ?? 0)
  })}, labelled('WebSocket at the path', address), connect)
  const sending = h('form', {id: 'send', class: 'fields', onsubmit: attempt(async () => {
    write({time: Date.now(), kind: 'sent', socket: socket.value, text: message.value})
    await step({do: 'send', socket: socket.value, text: message.value})
    setField(message, '')
  })}, labelled('Message to it', message), send)

  const forms = h('fieldset', {}, request, call, opening, sending)
  const stop = h('button', {id: 'stop', onclick: attempt(async () => {
    await step({do: 'stop'})
    setSocket(0)
  })}, 'Stop')
  const element = h('section', {class: 'preview', hidden: true},
    h('div', {class: 'head'}, h('h2', {}, 'Preview'), stop), state,
    h('div', {class: 'columns'}, forms, h('div', {}, result, h('small', {}, 'Log'), log)))
  setSocket(socket.value)
  showResult(last.value)
  follow()

  /** @param {object} draft */
  async function start(draft) {
    const isNew = !running
    await step({do: 'start', ...draft})
    if (!isNew) return
    after = 0 // a node that has restarted counts anew
    closed.clear()
    log.replaceChildren()
  }
  return {element, start}
}
