import {h} from './dom.js'
import {patch} from './patch.js'

const around = 6 // rows drawn above and below those in sight
let lists = 0

// List shows any number of rows of one height, and has elements only for those in sight. draw makes
// the element of a row, with a data-key for patch. The keys Up, Down, Page Up, Page Down, Home and
// End choose a row, and Enter clicks it.
export class List {
  constructor(label, draw) {
    this.draw = draw
    this.count = 0
    this.chosen = -1
    this.id = 'list' + ++lists
    this.rows = h('div', {class: 'rows'})
    this.element = h('div', {class: 'list', role: 'listbox', tabindex: 0, 'aria-label': label,
      onscroll: () => this.update(), onkeydown: e => this.key(e)}, this.rows)
    new ResizeObserver(() => this.update()).observe(this.element)
  }

  get height() {
    return parseFloat(getComputedStyle(this.element).getPropertyValue('--row')) || 26
  }

  show(count) {
    this.count = count
    this.redraw() // at once, or a click would meet a row whose number has changed
  }

  choose(i) {
    this.chosen = Math.max(0, Math.min(i, this.count - 1))
    const top = this.chosen * this.height
    const box = this.element
    if (top < box.scrollTop) box.scrollTop = top
    const below = top + this.height - box.clientHeight
    if (below > box.scrollTop) box.scrollTop = below
    this.onchoose?.(this.chosen)
    this.update()
  }

  // update draws at the next frame, however often it is called before.
  update() {
    this.frame ??= requestAnimationFrame(() => {
      this.frame = null
      this.redraw()
    })
  }

  redraw() {
    const height = this.height
    const first = Math.max(0, Math.floor(this.element.scrollTop / height) - around)
    const last = Math.min(this.count,
      Math.ceil((this.element.scrollTop + this.element.clientHeight) / height) + around)
    const rows = []
    for (let i = first; i < last; i++) {
      const row = this.draw(i)
      row.id = `${this.id}-${i}`
      row.classList.add('row')
      row.setAttribute('role', 'option')
      row.setAttribute('aria-selected', i === this.chosen)
      row.setAttribute('aria-setsize', this.count)
      row.setAttribute('aria-posinset', i + 1)
      row.style.top = i * height + 'px'
      rows.push(row)
    }
    this.rows.style.height = this.count * height + 'px'
    patch(this.rows, rows)
    if (this.chosen >= first && this.chosen < last) {
      this.element.setAttribute('aria-activedescendant', `${this.id}-${this.chosen}`)
    } else {
      this.element.removeAttribute('aria-activedescendant')
    }
    this.onseen?.(last, first)
  }

  key(e) {
    const page = Math.max(1, Math.floor(this.element.clientHeight / this.height) - 1)
    const steps = {ArrowDown: 1, ArrowUp: -1, PageDown: page, PageUp: -page, Home: -Infinity,
      End: Infinity}
    if (e.key in steps) this.choose(this.chosen + steps[e.key])
    else if (e.key === 'Enter') document.getElementById(`${this.id}-${this.chosen}`)?.click()
    else return
    e.preventDefault()
  }
}
