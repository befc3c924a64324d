// Pauses, resumes and purges a queue, and retries or discards the messages that it has set aside.
import {ask, Problem} from './api.js'
import {h, note, plural, tell, text, visible} from './dom.js'
import {keptDoubt} from './doubt.js'
import {patch} from './patch.js'
import {linkToContents} from './stores.js'

const takenPerCall = 256 // at most; see scanPage in the package queue

/** @typedef {(method: string) => Promise<number>} Take retries or discards messages, and counts */

/**
 * queueControls returns the buttons for the page in store.js. refresh returns the page's summary,
 * and drawActions the buttons for one set-aside message.
 * @param {string} name of the queue
 * @param {boolean} isAside the page shows the messages that are set aside
 * @param {() => void} changed
 */
export function queueControls(name, isAside, changed) {
  const said = note(), offer = h('div', {class: 'offer'}), buttons = h('span', {class: 'actions'})
  const address = linkToContents('RingfenceQueue', name)
  const object = `RingfenceQueue/${name}`, attempt = keptDoubt('change of the queue', said)

  /**
   * call takes no signal: leaving the page must not leave the outcome in doubt.
   * @param {string} method
   * @param {unknown} arg
   */
  async function call(method, arg) {
    const answer = await ask('call', {object, method, argument: {arg}})
    if (answer.outcome === 'may-have-run') throw new Problem(0, answer.error)
    if (answer.error) throw new Error(answer.error)
    return answer.result
  }

  /** @type {(range: object) => Promise<any[]>} */
  const listRecords = async range => (await ask('storage', {object, ...range})).storage
    .map((/** @type {{value: unknown}} */ entry) => entry.value)

  /**
   * takeAll goes through the set-aside messages once, up to the newest message at its start.
   * Otherwise a retry would never end while the consumer fails.
   * @type {Take}
   */
  async function takeAll(method) {
    const [head] = await listRecords({prefix: 'head', limit: 1})
    let count = 0
    for (let after = 0; ;) {
      const from = 'aside/' + (after + 1).toString(16).padStart(16, '0')
      const page = await listRecords({prefix: 'aside/', from, limit: takenPerCall})
      const taken = page[0]?.number <= head?.last ? await call(method, {after}) : 0
      if (!taken) return count
      count += taken
      after = page.slice(0, taken).at(-1).number
    }
  }

  /** @param {() => Promise<string>} change returns what has happened */
  async function apply(change) {
    offer.replaceChildren()
    tell(said, 'Working…')
    try {
      tell(said, await attempt(change))
    } catch (e) {
      tell(said, visible(/** @type {Error} */ (e).message), true)
    }
    changed()
  }

  /** @type {(verb: string, what: string, change: () => Promise<string>) => void} */
  function propose(verb, what, change) {
    const back = h('button', {onclick: () => offer.replaceChildren()}, 'Back')
    tell(said, '')
    offer.replaceChildren(h('p', {}, `Delete ${what} `, text(name), '? This cannot be undone.'),
      h('button', {class: 'main', onclick: () => apply(change)}, verb), back)
    back.focus()
  }

  /** @type {(id: string, label: string, onclick: () => void) => HTMLElement} */
  const button = (id, label, onclick) => h('button', {id, 'data-key': id, onclick}, label)
  /** @param {boolean} paused */
  const setPaused = paused => apply(async () => {
    await call('SetPaused', paused)
    return paused ? 'Paused. Running batches continue, and Workers can still send.' : 'Resumed.'
  })
  const purge = () => propose('Purge', 'all messages of',
    async () => `Purged ${plural(await call('Purge', {}), 'message')}.`)
  /** @param {Take} take */
  const retryWith = take =>
    apply(async () => `Queued ${plural(await take('RetryAside'), 'message')} again.`)
  /** @type {(take: Take, what: string) => void} */
  const discardWith = (take, what) => propose('Discard', what,
    async () => `Discarded ${plural(await take('DiscardAside'), 'message')}.`)

  /** @type {(aside: number, paused: boolean) => unknown[]} */
  const drawButtons = (aside, paused) => isAside ? [
    aside > 0 && [button('retry', 'Retry all', () => retryWith(takeAll)),
      button('discard', 'Discard all…',
        () => discardWith(takeAll, 'the messages that are set aside in'))],
    h('a', {href: address}, 'Waiting messages'),
  ] : [
    paused ? button('resume', 'Resume delivery', () => setPaused(false)) :
      button('pause', 'Pause delivery', () => setPaused(true)),
    button('purge', 'Purge…', purge),
    aside > 0 && h('a', {id: 'aside', href: address + '?aside'}, 'Messages set aside'),
  ]

  /** @param {{id: string, number: number}} message */
  function drawActions({id, number}) {
    /** @type {Take} */
    const take = method => call(method, {id, after: number - 1})
    return h('td', {class: 'decide'},
      h('button', {class: 'quiet', 'aria-label': `Retry the message ${id}`,
        onclick: () => retryWith(take)}, 'Retry'),
      h('button', {class: 'quiet', 'aria-label': `Discard the message ${id}`,
        onclick: () => discardWith(take, `the message ${visible(id)} in`)}, 'Discard…'))
  }

  /** @param {(key: string) => Promise<any>} read */
  async function refresh(read) {
    const [head, notes] = await Promise.all([read('head'), read('head/notes')])
    const aside = notes?.aside ?? 0
    patch(buttons, drawButtons(aside, notes?.paused))
    return plural(head?.count ?? 0, 'waiting message') + (aside ? `, ${aside} set aside.` : '.') +
      (notes?.paused ? ' Delivery is paused.' : '')
  }

  return {buttons, dialog: h('div', {class: 'queue'}, offer, said), refresh, drawActions}
}
