// The editor's list of files.
import {h, visible} from './dom.js'
import {patch} from './patch.js'
import {keptField} from './state.js'

/**
 * @param {(name: string) => string} linkTo
 * @param {(name: string) => void} show
 * @param {HTMLElement | false} adder the button for a new file
 */
export function fileList(linkTo, show, adder) {
  const links = h('nav', {class: 'classes files', 'aria-label': 'Files'})
  /** @type {[string, string][]} */
  let rows = []
  let open = ''

  /** @type {HTMLInputElement} */
  const filter = keptField('file filter', h('input', {id: 'filter', type: 'search', oninput: draw,
    placeholder: 'Find a file', 'aria-label': 'Find a file', autocomplete: 'off',
    spellcheck: 'false'}))

  /** @param {[string, string]} row */
  const link = ([name, state]) => h('a', {
    'data-key': name,
    href: linkTo(name),
    'aria-current': name === open ? 'page' : null,
    onclick: (/** @type {Event} */ e) => {
      e.preventDefault()
      show(name)
    }},
  h('bdi', {class: 'code'}, visible(name).split(/(?<=\/)/).map(part => [part, h('wbr', {})])),
  h('small', {class: 'system'}, ' ', state))

  function draw() {
    const wanted = filter.value.trim().toLowerCase()
    patch(links, rows.filter(([name]) => name.toLowerCase().includes(wanted)).map(link))
  }

  return {
    element: h('div', {class: 'chooser'}, h('div', {class: 'bar'}, filter, adder), links),

    /**
     * Shows files with a word for the state of each. Those that have one come first.
     * @param {[string, string][]} all
     * @param {string} current
     */
    set(all, current) {
      rows = all.toSorted(([a, x], [b, y]) => Number(!x) - Number(!y) || (a < b ? -1 : 1))
      open = current
      draw()
    },
  }
}
