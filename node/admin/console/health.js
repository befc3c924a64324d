import {ask} from './api.js'
import {pause} from './dom.js'

// cluster is what the node said last of the cluster. error is why it says nothing now.
// unchecked is why it has no findings. checked is what a healthy cluster was seen to do.
// heard is when the node last responded.
export const cluster =
  {status: null, error: null, findings: null, unchecked: null, checked: '', heard: 0}

const changes = new EventTarget()

// watch calls f now and after each answer.
export function watch(f, signal) {
  changes.addEventListener('change', f, {signal})
  f()
}

// forgetCluster is for a logout: the next user may have no right to see the cluster.
export function forgetCluster() {
  Object.assign(cluster, {status: null, error: null, findings: null, checked: '', heard: 0})
  changes.dispatchEvent(new Event('change'))
}

const every = 2000 // milliseconds

export function poll() {
  pollStatus()
  pollHealth()
}

// The findings have their own loop: they take longer, and must not hold back the list of nodes.
async function pollHealth() {
  for (;; await pause(every)) {
    if (document.hidden && cluster.findings) continue
    try {
      const {ok, findings, checked = []} = await ask('health')
      cluster.findings = findings ?? []
      cluster.checked = ok ? checked.join('; ') : ''
      cluster.unchecked = null
    } catch (e) {
      cluster.findings = null
      cluster.checked = ''
      cluster.unchecked = e.status === 401 ? null : e.message
      // The request for the status hangs too, and would time out a little later.
      if (e.status === 0 && Date.now() - cluster.heard > 5 * every) cluster.error = e
    }
    changes.dispatchEvent(new Event('change'))
  }
}

async function pollStatus() {
  for (;; await pause(every)) {
    if (document.hidden && cluster.status) continue
    try {
      cluster.status = await ask('status')
      cluster.error = null
      cluster.heard = Date.now()
    } catch (e) {
      if (e.status === 403) Object.assign(cluster, {status: null, heard: Date.now()})
      cluster.error = e.status === 401 ? null : e // the page asks for a token
    }
    changes.dispatchEvent(new Event('change'))
  }
}

export const silent = node => node.state === 'dead' || node.state === 'suspect'
