// Pauses, resumes and purges a queue, and retries or discards the messages that it has set aside.
import {ask} from './api.js'
import {h, note, plural, tell, text, visible} from './dom.js'
import {linkToContents} from './stores.js'

/**
 * queueControls returns the buttons for the page in store.js. refresh returns the page's summary.
 * @param {string} name of the queue
 * @param {boolean} isAside the page shows the messages that are set aside
 * @param {() => void} changed
 */
export function queueControls(name, isAside, changed) {
  const said = note(), offer = h('div', {class: 'offer'}), buttons = h('span', {class: 'actions'})
  const address = linkToContents('RingfenceQueue', name)

  /**
   * call takes no signal: leaving the page must not leave the outcome in doubt.
   * @param {string} method
   * @param {unknown} arg
   */
  async function call(method, arg) {
    const answer = await ask('call', {object: `RingfenceQueue/${name}`, method, argument: {arg}})
    if (answer.error) {
      throw new Error(answer.error + (answer.outcome === 'may-have-run' ? '; it may have run' : ''))
    }
    return answer.result
  }

  /** @param {string} method which takes one page of the messages that are set aside */
  async function takeAside(method) {
    let count = 0
    for (let n; (n = await call(method, {}));) count += n
    return plural(count, 'message')
  }

  /** @param {() => Promise<string>} change returns what has happened */
  async function apply(change) {
    offer.replaceChildren()
    tell(said, 'Working…')
    try {
      tell(said, await change())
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
  const button = (id, label, onclick) => h('button', {id, onclick}, label)
  /** @param {boolean} paused */
  const setPaused = paused => apply(async () => {
    await call('SetPaused', paused)
    return paused ? 'Paused. Running batches continue, and Workers can still send.' : 'Resumed.'
  })
  const pause = button('pause', 'Pause delivery', () => setPaused(true))
  const resume = button('resume', 'Resume delivery', () => setPaused(false))
  const purge = button('purge', 'Purge…', () => propose('Purge', 'all messages of',
    async () => `Purged ${plural(await call('Purge', {}), 'message')}.`))
  const retry = button('retry', 'Retry all',
    () => apply(async () => `Queued ${await takeAside('RetryAside')} again.`))
  const discard = button('discard', 'Discard all…', () => propose('Discard',
    'the messages that are set aside in',
    async () => `Discarded ${await takeAside('DiscardAside')}.`))
  const toAside = h('a', {id: 'aside', href: address + '?aside'}, 'Messages set aside')

  /** @param {(key: string) => Promise<any>} read */
  async function refresh(read) {
    const [head, notes] = await Promise.all([read('head'), read('head/notes')])
    const aside = notes?.aside ?? 0
    buttons.replaceChildren(...isAside ?
      [...aside ? [retry, discard] : [], h('a', {href: address}, 'Waiting messages')] :
      [notes?.paused ? resume : pause, purge, ...aside ? [toAside] : []])
    return plural(head?.count ?? 0, 'waiting message') + (aside ? `, ${aside} set aside.` : '.') +
      (notes?.paused ? ' Delivery is paused.' : '')
  }

  return {buttons, dialog: h('div', {class: 'queue'}, offer, said), refresh}
}
