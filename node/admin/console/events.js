import {follow, parse} from './api.js'
import {List} from './list.js'
import {clip, clock, date, h, objectLink, plural, text, took, visible, visibleLines, zone}
  from './dom.js'
import {badge, brief, causeOf, sortOf} from './outcome.js'
import {isPressed} from './press.js'
import {kept} from './state.js'

const most = 5000 // records that are kept
const mostText = 32 << 20 // characters of them
const keptText = 500_000 // characters of the records that outlast a reload
const every = 250 // milliseconds between two looks for news
const readable = 10 // events that somebody can read meanwhile
const listed = 300 // characters of a message in the list

// Each record begins with its time. Nodes send theirs one after the other.
const byTime = (a, b) => {
  const [x, y] = [a.slice(7, 33), b.slice(7, 33)]
  return x < y ? -1 : x > y ? 1 : 0
}

const errorLog = r => r.logs?.find(l => l.level.toLowerCase() === 'error')

// message has no frames of a stack, for which a row has no room.
const message = r => (r.error !== null ? brief(r.error, `${r.class}/${r.key}`) :
  (errorLog(r) ?? r.logs?.at(-1))?.msg ?? '').replace(/\n\s+at .*/g, '')

function newest(lines) {
  let room = keptText
  return lines.slice(lines.findLastIndex(line => (room -= line.length) < 0) + 1)
}

const sum = r => r.wait_us + r.run_us + r.gate_us

// Events shows a tail, the newest event first. While somebody reads further down, or has chosen an
// event, the list stands still.
export class Events {
  constructor(filter, signal, {ofOne = false, heard = () => {}} = {}) {
    this.records = [] // as JSON; the newest last
    this.fresh = [] // those that came after the last picture
    this.shown = []
    this.length = this.news = this.lost = this.rate = this.waited = 0
    this.gaps = new Set() // nodes that may have lost events, and cannot say how many
    this.ofOne = ofOne
    this.opened = JSON.stringify({at: new Date()}) // as a record begins
    this.list = new List('Events', i => this.row(this.shown.at(-1 - i), i))
    this.list.onchoose = i => {
      this.open(this.shown.at(-1 - i))
      this.detail.scrollIntoView({block: 'nearest'})
      this.save()
    }
    this.said = h('span', {role: 'status'}, 'Connecting…')
    this.button = h('button', {onclick: () => this.toggle()}, 'Pause')
    this.detail = h('div', {class: 'detail', hidden: true})
    this.element = h('div', {class: ofOne ? 'events one' : 'events'},
      h('div', {class: 'bar'}, this.said, this.button),
      h('div', {class: 'listing'}, headings(ofOne), this.list.element), this.detail)
    this.restore(filter)
    follow(filter, this.position, {
      records: lines => {
        this.add(lines)
        heard()
      },
      missed: m => {
        if (m.events) this.lost += m.events
        else this.gaps.add(m.node)
      },
      noted: (/** @type {string} */ note) => { this.note = note },
      state: problem => { this.problem = problem },
    }, signal)
    this.counted = performance.now()
    const timer = setInterval(() => document.hidden || isPressed() || this.paint(), every)
    signal.addEventListener('abort', () => clearInterval(timer))
  }

  // restore continues the tail that this page had before a reload, if its filter was the same.
  restore(filter) {
    this.filter = JSON.stringify(filter)
    this.kept = kept('events', null)
    const old = this.kept.value?.filter === this.filter ? this.kept.value : null
    this.position = old?.position ?? {}
    if (!old) return

    this.records = this.shown = old.shown
    this.add(old.unseen)
    this.paused = old.paused
    this.lost = old.lost
    this.gaps = new Set(old.gaps)
    this.list.chosen = old.chosen
    this.list.show(this.shown.length)
    this.open(old.line)
  }

  save() {
    const {filter, position, paused, lost, news, list: {chosen}} = this
    const summary = JSON.stringify([position, paused, lost, news, chosen, this.gaps.size])
    if (summary === this.saved) return
    this.saved = summary
    this.kept.value = {filter, position, paused, lost, chosen, gaps: [...this.gaps],
      line: chosen < 0 ? null : this.line, shown: newest(this.shown),
      unseen: news ? newest(this.records.concat(this.fresh).slice(-news)) : []}
  }

  add(lines) {
    this.rate += lines.length
    this.news += lines.length
    this.length += lines.reduce((n, line) => n + line.length, 0)
    this.fresh.push(...lines)
    if (this.fresh.length > most || this.length > mostText) this.sort()
  }

  // sort puts new records in the order of their times, and drops the oldest.
  sort() {
    const all = this.records.concat(this.fresh.sort(byTime))
    // One node may send its past errors later than another.
    if (this.fresh.length && byTime(this.fresh[0], this.opened) < 0) all.sort(byTime)
    this.records = all.slice(-most)
    this.fresh = []
    this.length = this.records.reduce((n, r) => n + r.length, 0)
    if (this.length > mostText) this.records = this.records.slice(-100)
  }

  get still() {
    return this.paused || this.list.chosen >= 0 || this.list.element.scrollTop > 0
  }

  paint() {
    // More than can be read is shown once a second: it would only cost time.
    if (this.news > readable && ++this.waited < 1000 / every) return
    this.waited = 0
    const still = this.still
    const since = performance.now() - this.counted
    if (since > 900) {
      // What comes first happened before.
      this.perSecond = this.perSecond === undefined ? 0 : Math.round(this.rate * 1000 / since)
      this.rate = 0
      this.counted += since
    }
    if (!still && this.news) {
      this.news = 0
      this.sort()
      this.shown = this.records
      this.list.show(this.shown.length)
    }
    const words = [this.problem ?? 'Connecting…']
    const isQuiet = !this.shown.length && !this.news && !this.lost && !this.gaps.size
    words[0] ||= still ? 'Paused' : isQuiet ? 'Live. Nothing has happened yet.' : 'Live'
    if (this.perSecond) words.push(`${this.perSecond.toLocaleString('en')} events/s`)
    if (this.lost) words.push(`${this.lost.toLocaleString('en')} skipped: too many to show`)
    for (const node of this.gaps) words.push(`events of node ${node} may be missing`)
    if (this.note) words.push(this.note)
    set(this.said, words.join(' · '))
    set(this.button, !still ? 'Pause' : this.news ?
      `Resume (${this.news.toLocaleString('en')} new)` : 'Resume')
    this.save()
  }

  toggle() {
    this.paused = !this.still
    if (!this.paused) {
      this.list.chosen = -1
      this.list.element.scrollTop = 0
      this.detail.hidden = true
    }
    this.waited = 1000 / every
    this.paint()
    this.list.update()
  }

  row(line, i) {
    const r = JSON.parse(line)
    return h('div', {class: 'event is-' + sortOf(r), 'data-key': `${r.at} ${r.node} ${r.outcome}`,
      onclick: () => this.list.choose(i)},
    h('time', {datetime: r.at}, clock(r.at)),
    !this.ofOne && h('span', {class: 'object'}, text(`${r.class}/${clip(r.key, listed)}`)),
    h('span', {class: 'method'}, r.method ? visible(r.method) : r.kind,
      r.status ? ` ${r.status}` : ''),
    h('span', {class: 'caller'}, text(clip(r.caller || causeOf(r), listed), '')),
    h('span', {class: 'outcome'}, badge(r)),
    h('span', {class: 'took'}, sum(r) > 0 && took(r.run_us)),
    h('span', {class: 'took total'}, sum(r) > 0 && took(sum(r))),
    h('span', {class: errorLog(r) ? 'message bad' : 'message'}, text(clip(message(r), listed), '')))
  }

  open(line) {
    if (!line) return
    this.line = line
    const r = parse(line)
    const rows = [
      r.worker && ['Worker', h('a', {href: '#/workers/' + encodeURIComponent(r.worker)},
        text(r.worker))],
      r.worker === r.class && !r.token ?
        ['Request', text(`${r.method} ${r.host ?? ''}/${r.key}`)] :
        ['Object', h('a', {href: objectLink(r.class, r.key)}, text(`${r.class}/${r.key}`))],
      r.facet && ['Facet', text(r.facet.join('/'))],
      r.status && ['Status', String(r.status)],
      r.gateway && ['Gateway', text(r.gateway)],
      ['At', date(r.at)],
      ['Event', [`${r.kind === 'call' || causeOf(r) ? visible(r.method) : r.kind}: `, badge(r),
        r.retried && ', is retried']],
      causeOf(r) && ['Cause', text(causeOf(r), '')],
      r.error !== null && ['Error', drawLines(r.error)],
      ['Times', `waited ${took(r.wait_us)}, ran ${took(r.run_us)}, reply left after ` +
        took(r.gate_us)],
      ['Storage', `${plural(r.reads, 'read')}, ${plural(r.writes, 'write')}`],
      ['Node', `${r.node}, token ${r.token}`],
      r.caller && ['Caller', text(r.caller)],
      r.kind !== 'message' && r.chain?.length > 0 && ['Called by', text(r.chain.join(' → '))],
    ].filter(Boolean)
    this.detail.hidden = false
    this.detail.replaceChildren(
      h('dl', {class: 'facts'}, rows.map(([k, v]) => [h('dt', {}, k), h('dd', {}, v)])),
      r.logs?.length > 0 && h('ol', {class: 'logs'}, r.logs.map(drawLog)) || '')
  }
}

const drawLines = lines => h('bdi', {class: 'code'}, visibleLines(lines))

// drawLog gives each attribute of several lines, such as a stack, a block of its own.
function drawLog({at, level, msg, attrs}) {
  const all = Object.entries(attrs ?? {})
  const isLong = ([, value]) => typeof value === 'string' && value.includes('\n')
  const short = all.filter(a => !isLong(a))
  return h('li', {class: level.toLowerCase()},
    h('time', {}, clock(at)), ' ', visible(level), ' ', drawLines(msg), ' ',
    short.length > 0 && text(JSON.stringify(Object.fromEntries(short))),
    all.filter(isLong).map(([name, value]) => h('div', {}, drawLines(`${name}: ${value}`))))
}

const headings = ofOne => h('div', {class: 'event headings'},
  h('span', {}, 'At ' + zone(Date.now())),
  !ofOne && h('span', {}, 'Object'),
  h('span', {class: 'method'}, 'Method'),
  h('span', {class: 'caller'}, 'Caller'),
  h('span', {class: 'outcome'}, 'Outcome'),
  h('span', {class: 'took', title: 'How long the code ran, as the tail command shows it'}, 'Ran'),
  h('span', {class: 'took total', title: 'With the waits for its turn and for durable writes'},
    'In all'),
  h('span', {class: 'message'}, 'Error or last log line'))

function set(e, words) {
  if (e.textContent !== words) e.textContent = words
}
