// The secrets of a Worker: their names, and a form that sets one. No value is ever read.
import {ask} from './api.js'
import {h, note, tell, text, visible} from './dom.js'
import {keptDoubt} from './doubt.js'
import {buildTime} from './drafts.js'
import {redraw} from './live.js'
import {keptField, setField} from './state.js'

/**
 * @param {string} worker
 * @param {() => Promise<void>} refresh reads the names again
 * @returns {{element: HTMLElement, show: (names: string[]) => void}}
 */
export function secretsOf(worker, refresh) {
  const said = note(), list = h('ul', {}), attempt = keptDoubt('change of a secret', said)
  /** @type {string[]} */
  let known = []
  const name = keptField('secret name',
    h('input', {required: true, autocomplete: 'off', spellcheck: 'false'}))
  // A password field would drop the line breaks of a key, and the browser would offer to keep it.
  const value = h('textarea', {required: true, rows: 1, autocomplete: 'off', spellcheck: 'false',
    onkeydown: (/** @type {KeyboardEvent} */ e) => {
      if (e.key !== 'Enter' || e.isComposing) return
      e.preventDefault() // nobody would see the line break
      button.click()
    }})
  const button = h('button', {}, 'Set')

  /** @type {(change: object, done: string) => Promise<boolean>} */
  async function send(change, done) {
    tell(said, 'Deploying…')
    button.disabled = true
    try {
      const {warnings} =
        await attempt(() => ask('worker-secret', {worker, ...change}, undefined, buildTime))
      tell(said, visible([done, ...warnings].join('; ') + '.'))
      refresh().catch(() => {}) // the page reports that
      return true
    } catch (e) {
      tell(said, visible(/** @type {Error} */ (e).message), true)
      return false
    } finally {
      button.disabled = false
    }
  }

  /** @param {SubmitEvent} e */
  async function set(e) {
    e.preventDefault()
    const secret = name.value.trim(), typed = value.value
    if (known.includes(secret) && !confirm(`Replace ${secret}? Its value cannot be read back.`)) {
      return
    }
    if (!await send({name: secret, value: typed.trimEnd()}, `${secret} is set`)) return
    if (name.value.trim() === secret) setField(name, '') // the user may have begun the next one
    if (value.value.startsWith(typed)) value.value = ''
  }

  /** @param {string} secret */
  const remove = secret => confirm(`Delete the secret ${secret} of ${worker}?`) &&
    send({name: secret, delete: true}, `${secret} is deleted`)

  return {
    element: h('section', {class: 'secrets'}, h('h2', {}, 'Secrets'), list,
      h('form', {class: 'fields', onsubmit: set}, h('label', {}, 'Name', name),
        h('label', {class: 'wide'}, 'Value, which is never shown again', value), button), said),
    show(names) {
      known = names
      redraw(list, names, () => names.map(secret => h('li', {'data-key': secret}, text(secret),
        h('button', {class: 'quiet', 'aria-label': `Delete ${secret}`,
          onclick: () => remove(secret)}, 'Delete'))))
    },
  }
}
