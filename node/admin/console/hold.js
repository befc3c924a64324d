// Ends the hold of an object or of the whole cluster, after it has shown what is overdue.
import {ask} from './api.js'
import {clip, h, note, plural, tell, text, visible} from './dom.js'

/** @typedef {{alarms: number, schedules: number, messages: number, expiries: number}} Overdue */

/**
 * holdView offers to resume. Only a second click does it.
 * @param {string} scope Class/key, or '' for everything
 * @param {() => void} changed
 * @param {AbortSignal} signal
 * @returns {{element: HTMLElement, show: (held: boolean) => void}}
 */
export function holdView(scope, changed, signal) {
  const said = note(), offer = h('div', {class: 'offer'})
  const start = h('p', {}, h('button', {onclick: propose}, 'Resume…'))
  start.hidden = true

  /**
   * askShards returns the responses of all shards of the scope, or null after an error.
   * @param {{shift?: boolean, dry_run?: boolean}} request
   * @returns {Promise<{overdue?: Overdue[], overdue_waits?: number}[] | null>}
   */
  async function askShards(request) {
    offer.replaceChildren()
    tell(said, request.dry_run ? 'Counting…' : 'Resuming…')
    const all = []
    try {
      for (let shard = 0; shard !== undefined; shard = all.at(-1).next) {
        // Leaving the page must not leave half of the shards held.
        all.push(await ask('resume', {...request, scope, shard},
          request.dry_run ? signal : undefined))
      }
      return all
    } catch (e) {
      tell(said, visible(clip(/** @type {Error} */ (e).message, 2000)) +
        '. It is safe to try again.', true)
      return null
    }
  }

  /** @param {boolean} shift */
  async function resume(shift) {
    if (await askShards({shift})) tell(said, 'The hold has ended.')
    changed()
  }

  async function propose() {
    const all = await askShards({dry_run: true})
    if (!all) return
    /** @param {keyof Overdue} kind */
    const sum = kind => all.flatMap(r => r.overdue ?? []).reduce((n, c) => n + c[kind], 0)
    const waits = all.reduce((n, r) => n + (r.overdue_waits ?? 0), 0)
    const cancel = h('button', {onclick: () => offer.replaceChildren()}, 'Cancel')
    tell(said, '')
    offer.replaceChildren(
      h('p', {}, 'Resume ', scope ? text(clip(scope, 300)) : 'everything, also copies from rewinds',
        `? Overdue: ${plural(sum('alarms'), 'alarm')}, ${plural(sum('messages'), 'message')}, ` +
        `and the schedules of ${plural(sum('schedules'), 'object')}. This cannot be undone.`),
      h('p', {}, 'A shift moves expiries and the limits of Wait by the lost time. Without it, ' +
        `resuming deletes ${plural(sum('expiries'), 'object')} and times out ` +
        `${plural(waits, 'Wait')}.`),
      h('button', {class: 'main', onclick: () => resume(true)}, 'Shift and resume'),
      h('button', {onclick: () => resume(false)}, 'Resume without shift'), cancel)
    cancel.focus()
  }

  return {
    element: h('div', {class: 'hold'}, start, offer, said),
    show(held) { start.hidden = !held },
  }
}
