// The charts of a Worker's traffic. They share a cursor, which a pointer or the keys move.
import {bars, countScale, label, line, path, picture, timeScale} from './charts.js'
import {clock, date, h, plural, text, zone} from './dom.js'
import {splitText} from './drafts.js'
import {fillSteps, findDay} from './listing.js'
import {redraw} from './live.js'
import {patch} from './patch.js'
import {kept, keptOpen} from './state.js'
import {formatBound, formatCount, formatTime, round} from './traffic.js'

/** @typedef {import('./listing.js').Figures} Figures */
/** @typedef {import('./listing.js').Change} Change */
/** @typedef {import('./listing.js').Day} Day */
/** @typedef {(Figures | undefined)[]} Steps */
/** @typedef {'requests' | 'others'} Kind */

/**
 * @typedef {object} Measure what one chart shows
 * @property {(kind: Kind) => string} name
 * @property {(f: Figures | undefined) => unknown} figure returns children, as h takes them
 * @property {(value: number) => string} format for the axis
 * @property {(steps: Steps) => {scale: import('./charts.js').Scale, shapes: Element[]}} draw
 */

// Other events are those of objects, cron triggers and queues, but not the passes of workflows.
// Calls through service bindings count as requests, but are missing from the counts by status.
const kindNames = {requests: 'Requests', others: 'Other events'}

const slowest = 60_000 // stands for the milliseconds above the highest bucket

/** @type {(field: 'requests' | 'errors', kind: string) => Measure['draw']} */
const drawCounts = (field, kind) => steps => {
  const values = steps.map(f => f?.[field] ?? 0), scale = countScale(values)
  return {scale, shapes: [bars(kind, values, scale)]}
}

/** @type {Measure[]} */
const measures = [{
  name: kind => kindNames[kind],
  figure: f => h('b', {}, (f?.requests ?? 0).toLocaleString('en')),
  format: formatCount,
  draw: drawCounts('requests', 'counted'),
}, {
  name: () => 'Errors',
  figure: f => f?.errors ? [h('b', {class: 'bad'}, f.errors.toLocaleString('en')),
    ` (${round(100 * f.errors / f.requests)} %)`] : h('b', {}, '0'),
  format: formatCount,
  draw: drawCounts('errors', 'failed'),
}, {
  name: () => 'Latency',
  figure: f => f?.requests ? [h('b', {class: 'p50'}, 'p50 ', formatBound(f.p50_ms)), ', ',
    h('b', {class: 'p99'}, 'p99 ', formatBound(f.p99_ms))] : '–',
  format: formatTime,
  draw(steps) {
    const p50 = steps.map(f => f ? f.p50_ms ?? slowest : 0)
    const p99 = steps.map(f => f ? f.p99_ms ?? slowest : 0)
    const scale = timeScale([...p50, ...p99].filter(Boolean))
    return {scale, shapes: [line('p99', p99, scale), line('p50', p50, scale)]}
  },
}]

/** @param {number} at */
const minuteOf = at => clock(at).slice(0, 5)

/** @type {Record<string, string>} */
const changeNames = {deploy: 'deployed', rollback: 'rolled back to', 'put-secret': 'set a secret',
  'delete-secret': 'deleted a secret', 'bulk-secrets': 'changed secrets'}

/** @param {Change} c */
const changeText = c => (changeNames[c.kind] ?? c.kind) +
  (c.kind.includes('secret') ? '' : ' ' + splitText(c.split))

/**
 * @typedef {object} Period
 * @property {string} button
 * @property {string} name
 * @property {RegExp} labelled matches the browser's time at the steps that get a label
 * @property {(at: number) => string} label
 */

/** @type {Record<string, Period>} */
export const periods = {
  hour: {button: 'Hour', name: 'hour', labelled: /:(00|15|30|45)$/, label: minuteOf},
  day: {button: 'Day', name: '24 hours', labelled: /^(00|06|12|18):00$/, label: minuteOf},
  // In some zones, no whole hour begins at midnight.
  week: {button: 'Week', name: '7 days', labelled: /^00:/,
    label: at => new Date(at).toLocaleDateString('en', {weekday: 'short'})},
}

/** @type {(day: Day, period: Period) => number[]} the indexes of the steps that get a label */
const listTimes = ({from, step_ms: step, length_ms: length}, {labelled}) =>
  Array.from({length: length / step}, (_, i) => i)
    .filter(i => labelled.test(minuteOf(from + i * step)))

/** @param {number} status or the first digit of those that are not counted apart */
export const drawStatus = status => h('span', {class: `status of-${String(status)[0]}xx`},
  status === 499 ? 'client left' : status < 100 ? `other ${status}xx` : status)

/** @type {(statuses: Record<string, number>, requests: number) => unknown} */
function drawStatuses(statuses, requests) {
  const rest = Object.values(statuses).reduce((left, n) => left - n, requests)
  return [
    Object.keys(statuses).sort((a, b) => a.padEnd(4, '9').localeCompare(b.padEnd(4, '9'))).map(s =>
      h('li', {}, drawStatus(Number(s)), ' ', statuses[s].toLocaleString('en'))),
    rest > 0 && h('li', {class: 'dim'}, rest.toLocaleString('en'),
      ' without a status: from other Workers')]
}

export class DayCharts {
  /**
   * @param {string} worker
   * @param {(period: string) => void} choose asks for another of the periods
   */
  constructor(worker, choose) {
    this.worker = worker
    /** @type {Period} that of this.day */
    this.period = periods.day
    /** @type {Day | undefined} */
    this.day = undefined
    /** @type {Change[]} */
    this.history = []
    this.chosen = kept('chart kind', /** @type {Kind | null} */ (null))
    /** @type {number | undefined} a time, so that it stays on its step when the day moves on */
    this.cursor = undefined

    this.buttons = /** @type {Kind[]} */ (['requests', 'others']).map(kind => ({kind,
      element: h('button', {'data-kind': kind, onclick: () => {
        this.chosen.value = kind
        this.draw()
      }, title: kind === 'others' && 'Of objects, cron triggers and queues'}, kindNames[kind])}))
    this.choices = Object.entries(periods).map(([name, period]) => ({period,
      element: h('button', {'data-period': name, onclick: () => choose(name)}, period.button)}))
    this.heading = h('h2', {}, 'Traffic')
    this.statuses = h('ul', {class: 'statuses', 'aria-label': 'Responses by status'})
    this.charts = measures.map(measure => ({measure, name: h('span', {}, measure.name('requests')),
      figure: h('span', {class: 'figure'}), plot: this.newPlot(),
      values: h('div', {class: 'axis', 'aria-hidden': 'true'}),
      times: h('div', {class: 'axis times', 'aria-hidden': 'true'})}))
    this.reading = h('p', {class: 'reading dim'}, '\u00a0')
    this.summary = h('summary', {})
    this.changes = h('ul', {})
    this.details = h('details', {hidden: true, ...keptOpen('deployments')},
      this.summary, this.changes)
    this.element = h('div', {class: 'day'},
      h('div', {class: 'head'}, this.heading,
        h('div', {class: 'kinds', role: 'group', 'aria-label': 'Period'},
          this.choices.map(c => c.element)),
        h('div', {class: 'kinds', role: 'group', 'aria-label': 'What the charts show'},
          this.buttons.map(b => b.element))),
      h('div', {class: 'charts'}, this.charts.map(c => h('figure', {class: 'chart'},
        h('figcaption', {}, c.name, ' ', c.figure), c.values, c.plot, c.times))),
      this.statuses, h('div', {class: 'legend'}, this.details, this.reading))
  }

  /** A plot is a slider, so a screen reader speaks each step that the keys reach. */
  newPlot() {
    /** @param {PointerEvent} e */
    const point = e => {
      const {left, width} = plot.getBoundingClientRect()
      this.moveTo(Math.floor((e.clientX - left) / width * this.length))
    }
    const leave = () => {
      this.cursor = undefined
      this.drawCursor()
    }
    const plot = h('div', {class: 'plot', tabindex: 0, role: 'slider', 'aria-valuemin': 0,
      onpointerdown: point, onpointermove: point, onblur: leave,
      // A finger leaves when it is lifted, and only then can its owner read.
      onpointerleave: (/** @type {PointerEvent} */ e) => e.pointerType !== 'touch' && leave(),
      onkeydown: (/** @type {KeyboardEvent} */ e) => {
        const at = this.index ?? this.length, page = this.period === periods.week ? 24 : 12
        const to = {ArrowLeft: at - 1, ArrowDown: at - 1, ArrowRight: at + 1, ArrowUp: at + 1,
          PageDown: at - page, PageUp: at + page, Home: 0, End: this.length}[e.key]
        if (e.key === 'Escape') leave()
        if (to === undefined || e.altKey || e.ctrlKey || e.metaKey) return
        e.preventDefault()
        this.moveTo(to)
      }})
    return plot
  }

  get length() {
    return this.day ? this.day.length_ms / this.day.step_ms : 0
  }

  get index() {
    if (!this.day || this.cursor === undefined) return undefined
    return Math.max(0, (this.cursor - this.day.from) / this.day.step_ms)
  }

  /** @returns {Kind} */
  get kind() {
    const found = this.day && findDay(this.day, this.worker)
    const hasOnlyOthers = found && !found.requests.total.requests && found.others.total.requests
    return this.chosen.value ?? (hasOnlyOthers ? 'others' : 'requests')
  }

  /** @param {number} index */
  moveTo(index) {
    if (!this.day) return
    this.cursor = this.day.from + Math.min(Math.max(index, 0), this.length - 1) * this.day.step_ms
    this.drawCursor()
  }

  /**
   * @param {Day} day
   * @param {Period} period
   */
  show(day, period) {
    if (period !== this.period) this.cursor = undefined
    this.day = day
    this.period = period
    this.draw()
  }

  /** @param {Change[]} history */
  mark(history) {
    this.history = history
    this.draw()
  }

  /** @type {(from: number, ms: number) => Change[]} */
  listChanges(from, ms) {
    return this.history.filter(c => c.at >= from && c.at < from + ms)
  }

  draw() {
    const {day, kind, length, period} = this
    if (!day) return
    const found = findDay(day, this.worker), changes = this.listChanges(day.from, day.length_ms)
    patch(this.heading, `Last ${period.name}`)
    for (const c of this.choices) c.element.setAttribute('aria-pressed', c.period === period)
    const {statuses = {}, requests: {total}} = found
    redraw(this.statuses, [kind, statuses, total.requests],
      () => kind === 'requests' && drawStatuses(statuses, total.requests))
    for (const b of this.buttons) {
      const {errors} = found[b.kind].total
      b.element.setAttribute('aria-pressed', b.kind === kind)
      redraw(b.element, errors, () => [kindNames[b.kind],
        errors && h('small', {class: 'bad'}, ` ${formatCount(errors)} failed`)])
    }
    const times = listTimes(day, period)
    for (const c of this.charts) {
      const {scale, shapes} = c.measure.draw(fillSteps(day, found[kind]))
      patch(c.name, c.measure.name(kind))
      redraw(c.values, scale.ticks,
        () => scale.ticks.map(n => label(c.measure.format(n), 'top', scale.place(n))))
      redraw(c.times, [day.from, length], () =>
        times.map(i => label(period.label(day.from + i * day.step_ms), 'left', 100 * i / length)))
      redraw(c.plot, [day.from, length, found[kind], changes], () => picture(length,
        path('grid', [...scale.ticks.map(n => `M0 ${scale.place(n)}h${length}`),
          ...times.map(i => `M${i} 0V103`)]),
        ...shapes, path('marks', changes.map(({at}) => `M${(at - day.from) / day.step_ms} -6V100`)),
        path('cursor', [])))
    }
    this.details.hidden = !changes.length
    patch(this.summary, `${plural(changes.length, 'deployment')}, marked by dashed lines`)
    redraw(this.changes, changes, () => changes.map(c =>
      h('li', {'data-key': c.at}, `${date(c.at)}: `,
        text(c.by || 'somebody', ''), ' ', changeText(c))))
    this.drawCursor()
  }

  drawCursor() {
    const {day, index, length} = this
    if (!day) return
    const series = findDay(day, this.worker)[this.kind], at = day.from + (index ?? 0) * day.step_ms
    const figures = index === undefined ? series.total : series.steps.find(s => s.at === at)
    const when = index === undefined ? `The last ${this.period.name}` :
      [`${date(at).slice(0, 16)} to ${minuteOf(at + day.step_ms)}`,
        ...this.listChanges(at, day.step_ms).map(changeText)].join(', ')
    patch(this.reading, index === undefined ?
      `Steps of ${day.step_ms / 60_000} minutes, in ${zone(Date.now())}` : when)
    for (const c of this.charts) {
      redraw(c.figure, figures ?? null, () => c.measure.figure(figures))
      c.plot.querySelector('.cursor')
        .setAttribute('d', index === undefined ? '' : `M${index + .5} 0V100`)
      Object.assign(c.plot, {ariaLabel: `${c.name.textContent} over time`, ariaValueMax: length - 1,
        ariaValueNow: index ?? length - 1, ariaValueText: `${when}: ${c.figure.textContent}`})
    }
  }
}
