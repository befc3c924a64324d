// Ends the hold of an object or of the whole cluster, after it has shown what is overdue.
import {ask} from './api.js'
import {clip, h, note, plural, tell, text, visible} from './dom.js'
import {keptDoubt} from './doubt.js'
import {linkTo} from './failing.js'

/** @typedef {{alarms: number, schedules: number, messages: number, expiries: number}} Overdue */

/**
 * @typedef {object} Resumed
 * @property {boolean} held
 * @property {Overdue[]} [overdue]
 * @property {number} [overdue_waits]
 * @property {string[]} [copies]
 * @property {number} [copy_count]
 */

const copiesShown = 20

/**
 * drawCopies links to the copies that stay held.
 * @param {Resumed[]} all
 * @returns {HTMLElement[]}
 */
function drawCopies(all) {
  const names = all.flatMap(r => r.copies ?? []).sort().slice(0, copiesShown)
  const more = all.reduce((n, r) => n + (r.copy_count ?? 0), 0) - names.length
  if (!names.length) return []
  return [h('p', {class: 'copies'},
    'Copies from rewinds stay held until you resume each on its page: ',
    names.map((name, i) => [i ? ', ' : '', linkTo(name, name)]), more ? ` and ${more} more` : '')]
}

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
  const attempt = keptDoubt('request to resume', said)

  /**
   * askShards returns the responses of all shards of the scope, or null after an error.
   * @param {{shift?: boolean, dry_run?: boolean}} request
   * @returns {Promise<Resumed[] | null>}
   */
  async function askShards(request) {
    offer.replaceChildren()
    tell(said, request.dry_run ? 'Counting…' : 'Resuming…')
    const askAll = async () => {
      const all = []
      for (let shard = 0; shard !== undefined; shard = all.at(-1).next) {
        // Leaving the page must not leave half of the shards held.
        all.push(await ask('resume', {...request, scope, shard},
          request.dry_run ? signal : undefined))
      }
      return all
    }
    try {
      return await (request.dry_run ? askAll() : attempt(askAll))
    } catch (e) {
      tell(said, visible(clip(/** @type {Error} */ (e).message, 2000)).replace(/\.$/, '') +
        '. It is safe to try again.', true)
      return null
    }
  }

  /** @param {boolean} shift */
  async function resume(shift) {
    const all = await askShards({shift})
    if (all) {
      tell(said, 'The hold has ended.')
      offer.replaceChildren(...drawCopies(all))
    }
    changed()
  }

  async function propose() {
    const all = await askShards({dry_run: true})
    if (!all) return
    const copies = drawCopies(all)
    if (copies.length && !all.some(r => r.held)) {
      tell(said, 'Only copies are held.')
      offer.replaceChildren(...copies)
      return
    }
    /** @param {keyof Overdue} kind */
    const sum = kind => all.flatMap(r => r.overdue ?? []).reduce((n, c) => n + c[kind], 0)
    const waits = all.reduce((n, r) => n + (r.overdue_waits ?? 0), 0)
    const cancel = h('button', {onclick: () => offer.replaceChildren()}, 'Cancel')
    tell(said, '')
    offer.replaceChildren(
      h('p', {}, 'Resume ', scope ? text(clip(scope, 300)) : 'everything',
        `? Overdue: ${plural(sum('alarms'), 'alarm')}, ${plural(sum('messages'), 'message')}, ` +
        `and the schedules of ${plural(sum('schedules'), 'object')}. This cannot be undone.`),
      h('p', {}, 'A shift moves expiries and the limits of Wait by the lost time. Without it, ' +
        `resuming deletes ${plural(sum('expiries'), 'object')} and times out ` +
        `${plural(waits, 'Wait')}.`),
      ...copies,
      h('button', {class: 'main', onclick: () => resume(true)}, 'Shift and resume'),
      h('button', {onclick: () => resume(false)}, 'Resume without shift'), cancel)
    cancel.focus()
  }

  return {
    element: h('div', {class: 'hold'}, start, offer, said),
    show(held) { start.hidden = !held },
  }
}
