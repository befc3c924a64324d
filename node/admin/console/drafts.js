// The changes to versions of Workers. They are in this browser, and outlast a reload.

/** @typedef {{stable: string, next: string, percent: number}} Split */

/**
 * @typedef {object} Draft
 * @property {Split} over the Worker's split when the edit began, or that the user has accepted
 * @property {Record<string, string | null>} changes whole files by name; null removes one
 */

const prefix = 'draft:'

/** @type {Map<string, Draft>} the drafts that the browser has refused to store */
const unsaved = new Map()
addEventListener('beforeunload', e => unsaved.size && e.preventDefault())

/** @type {(worker: string, version: string) => string} */
export const draftKey = (worker, version) => `${prefix}${worker}/${version}`

/**
 * @param {string} key
 * @returns {Draft | null}
 */
export function loadDraft(key) {
  try {
    const draft = unsaved.get(key) ?? JSON.parse(localStorage.getItem(key) ?? 'null')
    return draft?.over && draft.changes ? draft : null
  } catch {
    return null
  }
}

/**
 * saveDraft reports whether the draft will outlast a reload. One without changes is removed.
 * @param {string} key
 * @param {Draft | null} draft
 */
export function saveDraft(key, draft) {
  unsaved.delete(key)
  if (!draft || !Object.keys(draft.changes).length) {
    localStorage.removeItem(key)
    return true
  }
  try {
    localStorage.setItem(key, JSON.stringify(draft))
  } catch {
    unsaved.set(key, draft)
  }
  return !unsaved.has(key)
}

/**
 * draftsOf returns the versions of a Worker that have a draft.
 * @param {string} worker
 */
export function draftsOf(worker) {
  const start = draftKey(worker, '')
  return [...new Set([...Object.keys(localStorage), ...unsaved.keys()])]
    .filter(key => key.startsWith(start)).map(key => key.slice(start.length))
}

/** @type {(a: Split, b: Split) => boolean} */
export const sameSplit = (a, b) =>
  a.stable === b.stable && a.next === b.next && a.percent === b.percent

/** @type {(s: Split, version: string) => number | null} null if the version does not run */
export const shareOf = (s, version) =>
  version === s.next ? s.percent : version === s.stable ? 100 - s.percent : null

/** @param {Split} s */
export const splitText = s => s.next ?
  `${s.next} at ${s.percent} %, ${s.stable} at ${100 - s.percent} %` :
  s.stable ? `${s.stable} at 100 %` : 'nothing'

/** @param {string} worker */
export const workerLink = worker => `#/workers/${encodeURIComponent(worker)}`

/** @type {(worker: string, version: string) => string} */
export const editorLink = (worker, version) =>
  `${workerLink(worker)}/${encodeURIComponent(version)}`

/** How long a request that bundles or deploys may take, in milliseconds: see admin.editorTime. */
export const buildTime = 130_000
