// A text area for code, with the numbers of its lines.
import {h} from './dom.js'

/**
 * @param {string} name of the file
 * @param {string} content
 * @param {boolean} readOnly
 * @param {(content: string) => void} changed
 */
export function codeArea(name, content, readOnly, changed) {
  const numbers = h('pre', {'aria-hidden': 'true'})
  /** @type {HTMLTextAreaElement} */
  const area = h('textarea', {value: content, readonly: readOnly, wrap: 'off', spellcheck: 'false',
    autocapitalize: 'off', autocomplete: 'off', 'aria-label': name,
    'aria-description': 'Tab indents. To leave, press Escape and then Tab.'})
  const unit = /^\t/m.test(content) ? '\t' : '  '
  let lines = 0, leaving = false
  area.setSelectionRange(0, 0)

  function number() {
    const now = area.value.split('\n').length
    if (now !== lines) numbers.textContent = Array.from({length: now}, (_, i) => i + 1).join('\n')
    lines = now
  }

  /**
   * Unlike setting the value, this can be undone.
   * @param {string} s
   */
  const type = s => document.execCommand(s ? 'insertText' : 'delete', false, s)

  /** @param {number} at */
  const lineStart = at => at ? area.value.lastIndexOf('\n', at - 1) + 1 : 0

  /** @param {boolean} back */
  function indent(back) {
    const {selectionStart: from, selectionEnd: to, value} = area
    if (!back && !value.slice(from, to).includes('\n')) return type(unit)
    const start = lineStart(from)
    const last = to > from && value[to - 1] === '\n' ? to - 1 : to
    const end = (value + '\n').indexOf('\n', last), before = value.slice(start, end)
    const after = back ? before.replace(/^(\t| {1,2})/gm, '') : before.replace(/^(?=.)/gm, unit)
    if (after === before) return
    area.setSelectionRange(start, end)
    type(after)
    const caret = Math.max(start, from + after.length - before.length)
    if (from === to) area.setSelectionRange(caret, caret)
    else area.setSelectionRange(start, start + after.length)
  }

  area.addEventListener('keydown', e => {
    const leaves = leaving
    if (e.key !== 'Shift') leaving = e.key === 'Escape'
    if (readOnly || e.ctrlKey || e.metaKey || e.altKey || e.isComposing) return
    if (e.key === 'Tab' && !leaves) {
      e.preventDefault()
      indent(e.shiftKey)
    } else if (e.key === 'Enter') {
      e.preventDefault()
      const line = area.value.slice(lineStart(area.selectionStart), area.selectionStart)
      type('\n' + line.match(/^[ \t]*/)?.[0])
    }
  })
  area.addEventListener('input', () => {
    number()
    changed(area.value)
  })
  area.addEventListener('scroll', () => numbers.scrollTop = area.scrollTop)
  number()

  return {
    element: h('div', {class: 'source'}, numbers, area),

    /** @param {string} value */
    set(value) {
      if (area.value !== value) area.value = value
      number()
    },

    /**
     * Selects the character at a place. Both numbers count from 1, and columns count characters.
     * @param {number} line
     * @param {number} column
     */
    goTo(line, column) {
      const all = area.value.split('\n'), chars = [...all[line - 1] ?? '']
      const at = all.slice(0, line - 1).reduce((sum, l) => sum + l.length + 1, 0) +
        chars.slice(0, column - 1).join('').length
      area.setSelectionRange(at, at + (chars[column - 1]?.length ?? 0))
      area.focus()
      area.scrollTop =
        (line - 1) * parseFloat(getComputedStyle(area).lineHeight) - area.clientHeight / 2
    },
  }
}
