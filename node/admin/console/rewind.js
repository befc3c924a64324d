// The form that puts an object back to a moment of the backup.
import {ask, Problem} from './api.js'
import {clip, date, h, note, objectLink, pause, tell, text, visible, visibleLines}
  from './dom.js'
import {keptDoubt} from './doubt.js'
import {kept, keptField, keptOpen, setField} from './state.js'

/**
 * @typedef {object} Request
 * @property {string} object
 * @property {string} at
 * @property {string} as
 * @property {boolean} [dry_run]
 * @property {string} [ticket]
 */

/**
 * @typedef {object} Response
 * @property {string} state
 * @property {string} moment
 * @property {string} time
 * @property {string} [ticket]
 * @property {number} [done]
 * @property {number} [total]
 * @property {string} undo
 * @property {boolean} [empty]
 * @property {string[]} [notes]
 * @property {string} [error]
 */

const patience = 30_000 // milliseconds without a response

/** @type {Record<string, string>} */
const steps = {
  waiting: 'Waiting for the owner, or for another rewind',
  reading: 'Reading the backup',
  closing: 'Waiting for the events to end, and for a restore point as the undo',
  writing: 'Writing the object',
  stuck: 'The object is closed, and its owner tries again',
}

/**
 * send repeats a request while no owner answers. That is safe: see the operation "rewind".
 * @param {Request} request
 * @param {AbortSignal} signal
 * @returns {Promise<Response>}
 */
async function send(request, signal) {
  for (const began = performance.now(); ; await pause(250)) {
    const waited = Math.round(performance.now() - began)
    try {
      return await ask('rewind', {...request, waited_ms: waited}, signal)
    } catch (e) {
      const passes = e instanceof Problem && [0, 502, 503, 504].includes(e.status)
      if (passes && waited < patience) continue
      if (!request.ticket || signal.aborted) throw e
      throw new Problem(0, `cannot tell how the rewind ends: ${/** @type {Error} */ (e).message}`)
    }
  }
}

/**
 * rewind follows a rewind to its end.
 * @param {Request} request
 * @param {(words: string) => void} show
 * @param {AbortSignal} signal
 */
async function rewind(request, show, signal) {
  for (let ticket; ; await pause(100)) {
    const r = await send({...request, ticket}, signal)
    if (r.state === 'done') return r
    if (r.state === 'failed') throw new Error(`Nothing was changed: ${r.error}`)
    if (r.state === 'unknown') throw new Problem(0, `cannot tell how the rewind ends: ${r.error}`)
    ticket = r.state === 'void' ? undefined : r.ticket
    const share = r.total ? `: ${Math.floor(100 * (r.done ?? 0) / r.total)} %` : '…'
    show((steps[r.state] ?? 'Beginning') + (r.error ? `: ${visible(r.error)}` : share))
  }
}

/** @param {Response} r */
const drawMoment = r => ['the restore point ', text(r.moment), ` of ${date(r.time)}`]

/**
 * rewindForm returns the form. It finds the moment first. Only a second click changes anything.
 * @param {string} cls
 * @param {string} key
 * @param {() => void} changed
 * @param {AbortSignal} signal
 */
export function rewindForm(cls, key, changed, signal) {
  const object = `${cls}/${key}`
  const said = note(), attempt = keptDoubt('rewind', said)
  const offer = h('div', {class: 'offer'})
  const field = {autocomplete: 'off', spellcheck: 'false', oninput: () => offer.replaceChildren()}
  const at = keptField('rewind at', h('input', {...field, name: 'at', required: true,
    placeholder: '10m, 2026-03-01T09:30:00Z, or a restore point'}))
  const as = keptField('rewind as', h('input', {...field, name: 'as', placeholder: 'optional'}))
  // The result names the undo, which a reload must not lose.
  const last = kept('rewind', /** @type {Response & {as: string} | null} */ (null))
  const find = h('button', {}, 'Find the restore point')

  /** @param {() => Promise<void>} work */
  async function busy(work) {
    offer.replaceChildren()
    at.disabled = as.disabled = find.disabled = true
    try {
      await work()
    } catch (e) {
      const {message} = /** @type {Error} */ (e)
      if (!signal.aborted) tell(said, visibleLines(clip(message, 2000)), true)
    } finally {
      at.disabled = as.disabled = find.disabled = false
    }
  }

  const propose = () => busy(async () => {
    tell(said, 'Looking…')
    const request = {object, at: at.value, as: as.value}
    const found = await send({...request, dry_run: true}, signal)
    tell(said, '')
    const moment = drawMoment(found)
    offer.replaceChildren(
      h('p', {}, request.as ?
        ['Fill ', text(`${cls}/${request.as}`), ' with what this object had at ', moment, '?'] :
        ['Replace all data of this object with what it had at ', moment, '? ',
          'Other objects stay as they are.']),
      h('button', {type: 'button', class: 'main',
        onclick: () => run({...request, at: found.moment}, found)},
      request.as ? 'Fill' : 'Rewind'),
      h('button', {type: 'button', onclick: () => offer.replaceChildren()}, 'Cancel'))
  })

  /**
   * @param {Request} request
   * @param {Response} found
   */
  const run = (request, {moment, time}) => busy(async () => {
    last.value = null
    const r = await attempt(() => rewind(request, words => tell(said, words), signal))
      .finally(changed)
    last.value = {...r, moment, time, as: request.as}
    showResult(last.value)
  })

  /** @param {Response & {as: string}} r */
  function showResult(r) {
    tell(said, visible((r.notes ?? []).join(' ')))
    const empty = r.empty && ' It had no data then.', moment = drawMoment(r)
    if (r.as) {
      offer.append(h('p', {}, h('a', {href: objectLink(cls, r.as)}, text(`${cls}/${r.as}`)),
        ' has what this object had at ', moment, '.', empty))
      return
    }
    offer.append(
      h('p', {}, 'The object is back at ', moment, '.', empty, ' The undo is ', text(r.undo), '.'),
      h('button', {type: 'button', onclick: () => {
        setField(at, r.undo)
        propose()
      }}, 'Undo…'))
  }

  if (last.value) showResult(last.value)
  return h('details', {class: 'rewind', ...keptOpen('rewind')},
    h('summary', {}, 'Rewind to a restore point'),
    h('form', {onsubmit: (/** @type {Event} */ e) => {
      e.preventDefault()
      propose()
    }}, h('div', {class: 'fields'}, h('label', {class: 'wide'}, 'When', at),
      h('label', {}, 'Into an empty key', as), find), said, offer))
}
