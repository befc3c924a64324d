import {released} from './press.js'

// Problem is an answer that is none. Its status is 0 if the node does not answer.
export class Problem extends Error {
  constructor(status, text) {
    super(text)
    this.status = status
  }
}

// refused tells the page that the port wants the token.
export const refused = new EventTarget()

// parse keeps numbers that JavaScript would round.
export const parse = text => JSON.parse(text, (_, value, from) =>
  typeof value === 'number' && from?.source && JSON.rawJSON && String(value) !== from.source ?
    JSON.rawJSON(from.source) : value)

// send is fetch, and reports a refusal, unless somebody has logged in since the request began.
async function send(path, options) {
  const login = localStorage.getItem('login')
  const answer = await fetch('../v1/admin/' + path, options)
  if (answer.status === 401 && login === localStorage.getItem('login')) {
    refused.dispatchEvent(new Event('login'))
  }
  return answer
}

export async function problemOf(answer) {
  const text = await answer.text()
  try {
    return new Problem(answer.status, JSON.parse(text).detail)
  } catch {
    const page = answer.headers.get('Content-Type')?.startsWith('text/html') // of a proxy
    return new Problem(answer.status, !page && text || `the response has status ${answer.status}`)
  }
}

const patience = 15_000 // milliseconds

// ask sends a question to /v1/admin/. It may be JSON already. All addresses are relative, because a
// proxy may put a prefix before them.
export async function ask(name, question = {}, signal, wait = patience) {
  const late = AbortSignal.timeout(wait)
  try {
    const answer = await send(name, {
      method: 'POST',
      body: typeof question === 'string' ? question : JSON.stringify(question),
      signal: signal ? AbortSignal.any([signal, late]) : late,
    })
    if (!answer.ok) throw await problemOf(answer)
    const text = await answer.text()
    return text ? parse(text) : null
  } catch (e) {
    if (e instanceof Problem || signal?.aborted) throw e
    throw new Problem(0, `this node (${location.host}) does not answer`)
  } finally {
    await released()
    signal?.throwIfAborted()
  }
}

const silence = 25_000 // milliseconds; the node sends something every ten seconds

// A browser has only six connections to a host for all its tabs. So a hidden tab reads briefly and
// then pauses, for less than the ten seconds for which a node keeps a tail's events. A forgotten
// tab stops, because tails slow down the nodes.
const hiddenRead = 1000, hiddenPause = 3000, hiddenLimit = 3600_000 // milliseconds

// follow reads a tail until the signal ends it, and goes on where it was after each interruption.
// It hands over the records of each piece together, as JSON that nobody has read yet: most of them
// are never looked at. It advances position, which has the last event's id and when that came.
export async function follow(filter, position, {records, missed, noted, state}, signal) {
  const query = new URLSearchParams(Object.entries(filter).filter(([, value]) => value))
  let quiet, brief, wake, hiddenAt = Date.now()
  const limitRead = () => {
    clearTimeout(brief)
    if (document.hidden) brief = setTimeout(() => quiet.abort('hidden'), hiddenRead)
  }
  document.addEventListener('visibilitychange', () => {
    hiddenAt = Date.now()
    limitRead()
    wake?.()
  }, {signal})
  while (!signal.aborted) {
    // A node that has forgotten this tail must not repeat what the page has.
    if (position.id) query.set('since', Math.max(0, Date.now() - position.at) + 'ms')
    quiet = new AbortController()
    const ends = AbortSignal.any([signal, quiet.signal])
    let timer
    const heard = () => {
      clearTimeout(timer)
      timer = setTimeout(() => quiet.abort(), silence)
    }
    try {
      heard()
      const answer = await send('tail?' + query,
        {signal: ends, headers: position.id ? {'Last-Event-ID': position.id} : {}})
      if (!answer.ok) throw await problemOf(answer)
      state('')
      limitRead()
      const reader = answer.body.getReader()
      const decoder = new TextDecoder()
      for (let rest = ''; ;) {
        const {value, done} = await reader.read()
        if (done) break
        heard()
        rest += decoder.decode(value, {stream: true})
        const end = rest.lastIndexOf('\n\n')
        if (end < 0) continue
        const lines = []
        for (const event of rest.slice(0, end).split('\n\n')) {
          const at = event.startsWith('data: ') ? 0 : event.indexOf('\ndata: ') + 1
          const data = event.startsWith('data: ', at) ? event.slice(at + 6) : ''
          if (event.startsWith('event: missed')) missed(JSON.parse(data))
          else if (event.startsWith(': note: ')) noted(event.slice(': note: '.length))
          else if (data) lines.push(data)
        }
        const id = rest.lastIndexOf('\nid: ', end) + 1
        if (rest.startsWith('id: ', id)) {
          const now = rest.slice(id + 4, rest.indexOf('\n', id))
          if (now !== position.id) Object.assign(position, {id: now, at: Date.now()})
        }
        rest = rest.slice(end + 2)
        if (lines.length) records(lines)
      }
    } catch (e) {
      if (signal.aborted) return
      if (quiet.signal.reason !== 'hidden') {
        state(e instanceof Problem ? e.message : 'The node does not answer. Trying again…')
      }
    } finally {
      clearTimeout(timer)
      clearTimeout(brief)
    }
    await new Promise(done => {
      wake = done
      if (!document.hidden) setTimeout(done, 1000)
      else if (Date.now() - hiddenAt < hiddenLimit) setTimeout(done, hiddenPause)
    })
  }
}
