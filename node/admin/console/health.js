import {ask} from './api.js'
import {pause, plural, date} from './dom.js'

// cluster is what the node said last of the cluster. error is why it says nothing now.
export const cluster = {status: null, error: null}

const changes = new EventTarget()

// watch calls f now and after each answer.
export function watch(f, signal) {
  changes.addEventListener('change', f, {signal})
  f()
}

const every = 2000 // milliseconds

export async function poll() {
  for (;; await pause(every)) {
    if (document.hidden && cluster.status) continue
    try {
      cluster.status = await ask('status')
      cluster.error = null
    } catch (e) {
      cluster.error = e
    }
    changes.dispatchEvent(new Event('change'))
  }
}

export const silent = node => node.state === 'dead' || node.state === 'suspect'

// problems says in plain words what is wrong, and what to do. The gravest comes first.
export function problems(s) {
  const all = []
  const add = (text, advice) => all.push({text, advice})
  if (s.unowned) {
    add(`${plural(s.unowned, 'shard')} of ${s.shards} have no owner: calls to their objects wait.`,
      'Start the nodes that are down, or repair the network between them.')
  }
  for (const n of s.nodes.filter(silent)) {
    add(`Node ${n.addr || n.id} does not answer.`,
      `Start it again. To remove it permanently: ringfence remove ${n.id}`)
  }
  for (const n of s.nodes) if (n.disk) add(`Node ${n.addr}: ${n.disk}.`, 'See what fills its disk.')
  for (const x of s.halted ?? []) {
    add(`Node ${x.node}: its copy of ${x.group} has halted: ${x.cause}.`,
      'Restart the node. If it halts again, let it join as a new one.')
  }
  for (const x of s.refused ?? []) {
    if (x.refused) {
      add(`Node ${x.from} sent ${x.refused} invalid messages to node ${x.by}.`,
        'Its program or its machine has a fault: stop it, and check both.')
    }
  }
  for (const x of s.quarantined ?? []) {
    add(`${x.object} does not run until ${date(x.until)}: nodes died while its method ` +
      `${x.method} ran.`, 'Fix the method, and update the nodes.')
  }
  if (s.differences?.length) {
    add(`The nodes run different code for ${s.differences.map(d => d.class).join(', ')}.`,
      'Finish the update.')
  }
  return all
}
