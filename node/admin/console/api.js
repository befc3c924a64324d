import {pause} from './dom.js'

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

export async function problemOf(answer) {
  const text = await answer.text()
  if (answer.status === 401) refused.dispatchEvent(new Event('login'))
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
    const answer = await fetch('../v1/admin/' + name, {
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
  }
}

const silence = 25_000 // milliseconds; the node sends something every ten seconds

// follow reads a tail until the signal ends it, and goes on where it was after each interruption.
// It hands over the records of each piece together, as JSON that nobody has read yet: most of them
// are never looked at.
//
// A hidden tab ends its stream: a browser has only six connections to a host for all its tabs.
export async function follow(filter, {records, missed, noted, state}, signal) {
  const query = new URLSearchParams(Object.entries(filter).filter(([, value]) => value))
  let last = '', lastAt, quiet
  document.addEventListener('visibilitychange', () => document.hidden && quiet?.abort('hidden'),
    {signal})
  while (!signal.aborted) {
    if (document.hidden) {
      await new Promise(done =>
        document.addEventListener('visibilitychange', done, {once: true}))
      continue
    }
    // A node that has forgotten this tail must not repeat what the page has.
    if (last) query.set('since', Math.max(0, Date.now() - lastAt) + 'ms')
    quiet = new AbortController()
    const ends = AbortSignal.any([signal, quiet.signal])
    let timer
    const heard = () => {
      clearTimeout(timer)
      timer = setTimeout(() => quiet.abort(), silence)
    }
    try {
      heard()
      const answer = await fetch('../v1/admin/tail?' + query,
        {signal: ends, headers: last ? {'Last-Event-ID': last} : {}})
      if (!answer.ok) throw await problemOf(answer)
      state('')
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
          last = rest.slice(id + 4, rest.indexOf('\n', id))
          lastAt = Date.now()
        }
        rest = rest.slice(end + 2)
        if (lines.length) records(lines)
      }
    } catch (e) {
      if (signal.aborted) return
      if (quiet.signal.reason === 'hidden') continue
      state(e instanceof Problem ? e.message : 'The node does not answer. Trying again…')
    } finally {
      clearTimeout(timer)
    }
    await pause(1000)
  }
}
