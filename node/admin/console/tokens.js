// The page of the cluster's tokens, which only admins may use.
import {ask} from './api.js'
import {date, h, note, tell, text, visible} from './dom.js'
import {keptDoubt} from './doubt.js'
import {headings} from './listing.js'
import {redraw, repeat} from './live.js'
import {keptField, setField} from './state.js'

/**
 * @typedef {{id: string, name: string, role: string, workers?: string[], state: string,
 *   expires?: string, by: string, show_ids?: boolean}} Token
 */

/** The role node is left to the command: its token gives away the cluster's keys. */
const roles = {reader: 'sees everything except code and secrets',
  deployer: 'deploys some Workers', client: 'calls objects', admin: 'may do everything'}

/** @type {(tokens: Token[], revoke: (t: Token) => void) => HTMLElement} */
const drawTable = (tokens, revoke) => h('table', {class: 'versions'},
  headings(['Name', 'Role', 'State', 'Created by', '']),
  h('tbody', {}, tokens.map(t => h('tr',
    {'data-key': t.id, class: t.state === 'valid' ? null : 'dim'},
    h('td', {}, text(t.name)),
    h('td', {}, t.role, t.workers && [' of ', text(t.workers.join(', '), '')],
      t.show_ids && ', sees IDs'),
    h('td', {}, t.state, t.state === 'valid' &&
      (t.expires ? ` until ${date(t.expires).slice(0, 16)}` : ', never expires')),
    h('td', {}, text(t.by, '')),
    h('td', {}, t.state === 'valid' && h('button',
      {class: 'quiet', 'aria-label': `Revoke ${t.name}`, onclick: () => revoke(t)}, 'Revoke'))))))

/** @type {(created: {name: string, token: string, address: string}) => HTMLElement[]} */
const drawNew = ({name, token, address}) => [
  h('p', {}, 'Copy the token ', text(name), ' now: it cannot be shown again. It is for ',
    text(address), '.'),
  h('p', {class: 'code secret'}, token)]

/** @type {(create: (spec: object) => Promise<boolean>) => HTMLElement} */
function newForm(create) {
  const field = (/** @type {Record<string, string>} */ more) => keptField(more.name,
    h('input', {required: true, autocomplete: 'off', spellcheck: 'false', ...more}))
  const name = field({name: 'name', placeholder: 'who holds it'})
  const workers = field({name: 'workers', placeholder: 'blog, shop-pr-*'})
  const expires = field({name: 'expires', value: '90d', placeholder: '12h, 30d or never'})
  const ofDeployer = h('label', {}, 'Workers', workers)
  const showIDs = keptField('show_ids', h('input', {type: 'checkbox', name: 'show_ids'}))
  const ofReader = h('label', {class: 'check'}, showIDs, 'Show IDs in paths')
  const role = keptField('role', h('select', {name: 'role', onchange: fitRole},
    Object.entries(roles).map(([value, does]) => h('option', {value}, `${value}: ${does}`))))
  const button = h('button', {class: 'main'}, 'Create')

  function fitRole() {
    ofDeployer.hidden = workers.disabled = role.value !== 'deployer'
    ofReader.hidden = role.value !== 'reader'
  }
  fitRole()

  /** @param {SubmitEvent} e */
  async function submit(e) {
    e.preventDefault()
    button.disabled = true
    const isDone = await create({name: name.value.trim(), role: role.value, expires: expires.value,
      show_ids: !ofReader.hidden && showIDs.checked,
      workers: workers.disabled ? [] : workers.value.split(/[\s,]+/).filter(Boolean)})
    button.disabled = false
    if (!isDone) return
    setField(name, '')
    setField(showIDs, false)
  }
  return h('form', {class: 'fields', hidden: true, onsubmit: submit}, h('label', {}, 'Name', name),
    h('label', {class: 'wide'}, 'Role', role), ofDeployer, ofReader,
    h('label', {}, 'Expires in', expires), button)
}

/** @type {(path: string[], query: URLSearchParams, signal: AbortSignal) => HTMLElement} */
export function page(_, __, signal) {
  const trouble = note(), said = note(), list = h('div', {}), shown = h('div', {class: 'offer'})
  const attempt = keptDoubt('change of a token', said)

  /** @type {(name: string, body: object, report: (response: any) => void) => Promise<boolean>} */
  async function change(name, body, report) {
    try {
      report(await attempt(() => ask(name, body)))
    } catch (e) {
      tell(said, visible(/** @type {Error} */ (e).message), true)
      return false
    } finally {
      said.scrollIntoView({block: 'nearest'})
    }
    refresh().catch(() => {}) // the next round reports that
    return true
  }

  /** @param {Token} t */
  const revoke = t => confirm(`Revoke the token ${t.name}? Its holder loses access at once.`) &&
    change('token-revoke', {name: t.id}, (/** @type {{created: Token[] | null}} */ {created}) => {
      const left = (created ?? []).map(c => c.name).join(', ')
      if (shown.dataset.id === t.id) shown.replaceChildren()
      tell(said, visible(`${t.name} is revoked.` +
        (left && ` That does not end what its holder has created: ${left}.`)))
    })

  const form = newForm(spec => change('token-create', spec, created => {
    tell(said, '')
    shown.dataset.id = created.id
    shown.replaceChildren(...drawNew(created))
  }))

  async function refresh() {
    /** @type {{tokens: Token[]}} */
    const {tokens} = await ask('token-list', {}, signal)
    form.hidden = false
    redraw(list, tokens, () => drawTable(tokens, revoke))
  }

  repeat(5000, signal, trouble, refresh)
  return h('section', {class: 'page tokens'},
    h('h1', {}, 'Tokens'), trouble, form, said, shown, list)
}
