import {failedAlarmView} from './alarm.js'
import {ask} from './api.js'
import {facetList, facetPage, storedText} from './facets.js'
import {flowView} from './flow.js'
import {caller} from './form.js'
import {Events} from './events.js'
import {holdView} from './hold.js'
import {badge, brief} from './outcome.js'
import {patch} from './patch.js'
import {rewindForm} from './rewind.js'
import {sqlBox} from './sql.js'
import {keptOpen} from './state.js'
import {storage} from './storage.js'
import {linkToContents} from './stores.js'
import {tables} from './tables.js'
import {workFacts, workView} from './work.js'
import {clip, date, h, note, pause, plural, size, tell, text, visible} from './dom.js'

// page shows one object. It asks again when the object has done something.
export function page([cls, key], query, signal) {
  if (query.has('facet')) return facetPage(cls, key, query.getAll('facet'), signal)

  const object = `${cls}/${key}`
  const facts = h('dl', {class: 'facts'})
  const said = note()
  const isDatabase = cls === 'RingfenceD1', contents = linkToContents(cls, key)
  const absent = h('p', {class: 'absent offer system', hidden: true},
    isDatabase ? 'No database of this name has any data. Check the name.' :
      'This object does not exist: it stores nothing and is not in memory. Check its class and ' +
      'key. A call would create it.')
  const run = flowView(object, () => { news = true }, signal)
  const stored = storage(object, signal)
  const database = tables(object, signal)
  const sql = sqlBox(object, signal)
  const call = isDatabase || contents ? null : caller(cls, key, signal) // bindings use stores
  let news = true
  const hold = holdView(object, () => { news = true }, signal)
  const alarm = failedAlarmView(object, () => { news = true }, signal)
  const work = workView(object, () => { news = true }, signal)
  const facets = facetList(cls, key, () => refresh())

  const refresh = async () => {
    try {
      const asked = facets.question()
      const [i, unread] = await Promise.all([ask('inspect', {object, ...asked, copy: true}, signal),
        stored.load().catch(e => e)]) // a closed object can only be inspected
      absent.hidden = exists(i) || Boolean(asked.facet_cursor)
      patch(facts, factsOf(i).map(([k, v, bad]) =>
        [h('dt', {'data-key': k}, k), h('dd', {'data-key': k, class: bad ? 'bad' : ''}, v)]))
      if (i.run?.version === 0) call?.remove() // a workflow's run has no methods to offer
      alarm.show(i.alarm)
      work.show(i)
      facets.show(asked, i)
      hold.show(Boolean(i.held_since))
      if (unread) throw unread
      sql.show(i)
      await run.load(i)
      await database.load(i.database > 0)
      if (said.textContent && said.classList.contains('bad')) tell(said, '')
    } catch (e) {
      if (!signal.aborted) tell(said, e.message, true)
    }
  }
  const keepFresh = async () => { // an object that is slow to count is asked less often
    for (let last = 0; !signal.aborted; await pause(250)) {
      if (document.hidden || !news && performance.now() - last < 10_000) continue
      news = false
      const began = performance.now()
      await refresh()
      last = performance.now()
      await pause(Math.min(5000, Math.max(750, 30 * (last - began))))
    }
  }
  keepFresh()

  const evict = h('button', {onclick: async () => {
    try {
      const {evicted} = await ask('evict', {object}, signal)
      tell(said, evicted ? 'The object was evicted. Its stored data is kept.' :
        'The object was not in memory.')
      refresh()
    } catch (e) {
      if (!signal.aborted) tell(said, e.message, true)
    }
  }}, 'Evict from memory')
  const events = new Events({object, since: '15m'}, signal,
    {ofOne: true, heard: () => { news = true }})
  const state = [h('h2', {}, 'State'), facts, hold.element, alarm.element, work.element]
  const side = [call, rewindForm(cls, key, () => { news = true }, signal),
    h('h2', {}, 'Events'), events.element]
  const title = isDatabase ? 'D1 database ' :
    [h('a', {href: '#/objects/' + encodeURIComponent(cls)}, visible(cls)), ' / ']
  return h('section', {class: 'page'},
    h('div', {class: 'head'}, h('h1', {}, title, text(key)),
      contents && h('a', {id: 'contents', href: contents}, 'Show the contents'), evict),
    said, absent,
    isDatabase && h('div', {}, database.element, sql.element),
    h('div', {class: 'columns'},
      h('div', {}, isDatabase ?
        [state, h('details', {class: 'records', ...keptOpen('records')},
          h('summary', {}, 'Internal records'), stored.element)] :
        [run.element, state, facets.element, stored.element, sql.element, database.element]),
      h('div', {}, side)))
}

const exists = i => Boolean(i.active || i.keys || i.bytes || i.database || i.alarm || i.expiry ||
  i.schedule_count || i.message_count || i.indexes?.length || i.idempotent || i.closed ||
  i.rewound || i.facets?.length || (i.sockets?.length ?? i.sockets))

const node = n => [text(n.addr || n.id), n.addr && [' ', h('small', {}, n.id)]].flat()

function factsOf(i) {
  const sockets = Array.isArray(i.sockets) ? i.sockets.length : i.sockets
  const running = i.running.map(visible).join(', ')
  const others = i.copies.filter(c => c.id !== i.owner?.id)
  const e = i.last_error
  return [
    ['Owner', i.owner ? node(i.owner) : 'none: showing the data of a replica', !i.owner],
    others.length > 0 && ['Other replicas',
      others.map((c, n) => [n > 0 && h('br'), ...node(c)]).flat().filter(Boolean)],
    ['Shard', `${i.shard}, token ${i.token}`],
    ['Memory', running ? `running ${running}` : i.active ? 'in memory, idle' : 'not in memory'],
    ['Stored', storedText(i)],
    i.database > 0 && ['Database', size(i.database)],
    i.alarm && !i.alarm.failed_at && ['Alarm', date(i.alarm.at) + (i.alarm.failures ?
      `, failed ${plural(i.alarm.failures, 'time')}, again at ${date(i.alarm.due)}` : ''),
    i.alarm.failures > 0],
    ...workFacts(i.run ? {...i, indexes: []} : i), // a run's entry repeats the section Run
    sockets > 0 && ['Sockets', plural(sockets, 'open socket')],
    i.state_version > 0 && ['State version', i.state_version],
    i.idempotent > 0 && ['Remembers',
      `${i.more_idempotent ? 'at least ' : ''}${plural(i.idempotent, 'idempotency key')}`],
    i.written_by_version && ['Written by', visible(`version ${i.written_by_version}`)],
    i.rewound && ['Rewound', date(i.rewound)],
    i.closed && ['Closed', visible(`for a rewind to ${i.closed.moment}` +
      (i.closed.undo ? `; the undo is ${i.closed.undo}` : '') +
      (i.closed.error ? `; it is stuck: ${i.closed.error}` : '')), true],
    e && ['Last error', [badge(e), ' ', visible(e.method), ': ',
      text(clip(brief(e.error, i.object), 500), ''), ' ', h('small', {}, date(e.at))]],
  ].filter(Boolean).map(([k, v, bad]) => [k, [v].flat().filter(Boolean), bad])
}
