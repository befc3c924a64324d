// The editor of a Worker's version.
import {ask} from './api.js'
import {codeArea} from './code.js'
import {clip, clock, h, note, pause, plural, tell, text, visible} from './dom.js'
import {keptDoubt} from './doubt.js'
import {buildTime, draftKey, editorLink, loadDraft, sameSplit, saveDraft, splitText, workerLink}
  from './drafts.js'
import {fileList} from './files.js'
import {patch} from './patch.js'
import {previewPanel} from './preview.js'
import {confirmDeployment} from './review.js'
import {kept, keptField, openWith} from './state.js'

/**
 * @typedef {object} Project
 * @property {string} entry
 * @property {boolean} read_only
 * @property {Record<string, string | null>} files null: binary, or too large
 * @property {string[]} edited the files in which the version differs from the project
 * @property {import('./drafts.js').Split} split
 */

// What a deployment has to say on the page of its version.
let news = ''

/**
 * @param {string} worker
 * @param {string} version
 * @param {AbortSignal} signal
 */
export function editor(worker, version, signal) {
  const said = note()
  const element = h('div', {class: 'page editor'},
    h('h1', {}, h('a', {href: '#/workers'}, 'Workers'), ' / ',
      h('a', {id: 'worker', href: workerLink(worker)}, text(worker, '')), ' / ', text(version)),
    said)
  tell(said, 'Loading…')
  ask('worker-files', {worker, version}, signal).then(project => {
    said.replaceWith(...workbench(worker, version, project, signal))
  }, e => {
    tell(said, visible(e.message), true)
    // Without the version there is no patch, but the user must get at the text.
    for (const [name, content] of Object.entries(
      loadDraft(draftKey(worker, version))?.changes ?? {})) {
      element.append(h('h2', {}, 'Your ', text(name)), h('pre', {}, content ?? '(removed)'))
    }
  })
  return element
}

/**
 * @param {string} name
 * @param {string} content
 */
function download(name, content) {
  const href = URL.createObjectURL(new Blob([content], {type: 'text/x-diff'}))
  h('a', {href, download: name}).click()
  setTimeout(() => URL.revokeObjectURL(href), 60_000)
}

/**
 * @param {string} worker
 * @param {string} version
 * @param {Project} project
 * @param {AbortSignal} signal
 */
function workbench(worker, version, project, signal) {
  const key = draftKey(worker, version), stored = new Map(Object.entries(project.files))
  // It is read for each use: another tab may have changed it.
  const draft = () => loadDraft(key) ?? {over: project.split, changes: {}}
  const request = () => ({worker, version, changes: draft().changes})
  const files = () => new Map([...stored, ...Object.entries(draft().changes)])
  /** @type {Map<string, ReturnType<typeof codeArea>>} each keeps its own history of undo */
  const areas = new Map()
  const file = kept('?file', '')
  let open = file.value, busy = false

  /** @param {string} name */
  const linkTo = (name, v = version) => `${editorLink(worker, v)}?file=${encodeURIComponent(name)}`
  const pane = h('div', {class: 'fill'}), fileBar = h('div', {class: 'bar'})
  const banner = h('div', {class: 'offer'}), said = note(), unsaved = note()
  const problems = h('pre', {class: 'findings problems', role: 'alert', hidden: true})
  const attempt = keptDoubt('deployment', said), problem = kept('problem', '')

  /** @type {(words: string, act: () => unknown, kind?: string) => HTMLButtonElement} */
  const button = (words, act, kind) =>
    h('button', {type: 'button', class: kind, 'data-key': words, onclick: act}, words)
  const list = fileList(linkTo, show, !project.read_only && button('New file', add, 'quiet'))

  /**
   * linked turns each FILE:LINE:COLUMN of the project's files into a link.
   * @param {string} message
   * @returns {(Node | string)[]}
   */
  function linked(message) {
    const names = [...files().keys()].sort((a, b) => b.length - a.length), parts = []
    let done = 0
    for (const m of message.matchAll(/:(\d+):(\d+)/g)) {
      const name = names.find(n => message.endsWith(n, m.index) &&
        !/[\w/.-]/.test(message[m.index - n.length - 1] ?? ''))
      if (!name) continue
      parts.push(message.slice(done, m.index - name.length), button(name + m[0], () => {
        show(name)
        areas.get(name)?.goTo(Number(m[1]), Number(m[2]))
      }, 'quiet place'))
      done = m.index + m[0].length
    }
    return [...parts, message.slice(done)]
  }

  /** @param {string} message */
  function showProblem(message) {
    problem.value = message
    problems.replaceChildren(...linked(message))
    problems.hidden = !message
  }

  /**
   * @param {string} name
   * @param {string | null | undefined} content null removes the file; undefined takes all back
   */
  function change(name, content) {
    const d = draft(), before = d.changes[name]
    if (content === undefined || content === (stored.get(name) ?? null)) delete d.changes[name]
    else d.changes[name] = content
    tell(unsaved, saveDraft(key, d) ? '' : 'The browser cannot store your changes. Download the ' +
      'patch before you close or reload this tab.', true)
    if (typeof before !== typeof d.changes[name]) draw() // most keys change no mark
  }

  /** @param {string} name */
  function show(name) {
    const all = files()
    open = all.has(name) ? name : project.entry
    const content = all.get(open), own = open
    let area = areas.get(open)
    if (typeof content === 'string') {
      area ??= codeArea(open, content, project.read_only, now => change(own, now))
      area.set(content)
      areas.set(open, area)
    }
    const body = typeof content === 'string' && area ? area.element : h('p', {class: 'dim'},
      stored.get(open) == null ? 'This file is binary, or too large to show.' : 'Removed.')
    if (!body.isConnected) pane.replaceChildren(fileBar, body)
    file.value = open
    draw()
  }

  /** @type {(question: string, content: null | undefined) => void} */
  function replace(question, content) {
    if (!confirm(question)) return
    change(open, content)
    show(open)
  }

  function add() {
    const name = prompt('Path of the new file, such as src/util.ts')?.trim().replace(/^\.\//, '')
    if (!name) return
    if (files().has(name)) return show(name)
    run('', async () => {
      await ask('worker-patch', {worker, version, changes: {[name]: ''}}, signal) // checks the name
      change(name, '')
      show(name)
      return 'A new file has effect only if your code imports it. Assets need deploy.'
    })
  }

  function draw() {
    const {changes} = draft(), count = Object.keys(changes).length
    /** @param {string} name */
    const state = name => !Object.hasOwn(changes, name) ? '' :
      changes[name] === null ? 'removed' : stored.has(name) ? 'changed' : 'new'
    list.set([...files().keys()].map(name =>
      [name, state(name) || (project.edited.includes(name) ? 'deployed' : '')]), open)
    const isRemovable = open !== project.entry && stored.get(open) != null &&
      state(open) !== 'removed'
    patch(fileBar, text(open), !project.read_only && [
      state(open) !== '' &&
        button('Undo all', () => replace(`Lose your changes to ${open}?`, undefined), 'quiet'),
      isRemovable && button('Remove', () => replace(`Remove ${open}?`, null), 'quiet')])
    previewButton.disabled = busy
    discardButton.disabled = busy || !count
    patchButton.disabled = busy || !count && !project.edited.length
    deployButton.disabled = busy || !count && version !== project.split.next
    patch(banner, notices())
  }

  const newest = () => project.split.next || project.split.stable

  // A deployment of the draft would undo one that the user has not seen.
  const overtaken = () => version !== newest() && !sameSplit(draft().over, project.split)

  function notices() {
    const runs = splitText(project.split), to = newest(), all = []
    if (project.read_only) {
      all.push(h('p', {}, 'This code is read-only: a build, such as Vite’s, has made it.'))
    } else if (overtaken()) {
      all.push(h('p', {}, `${worker} was deployed since you began, and now runs ${runs}.`),
        button(`Continue from ${to}`, () => run('Moving your changes…', () => moveTo(to))),
        button('Keep my code', () => {
          saveDraft(key, {...draft(), over: project.split})
          showProblem('')
          draw()
        }))
    } else if (version !== to) {
      all.push(h('p', {}, `This is not the newest code: ${worker} runs ${runs}.`))
    } else if (project.split.next) {
      all.push(h('p', {}, 'A gradual rollout is in progress. ',
        h('a', {href: workerLink(worker)}, 'Compare the errors and latency of its versions.')))
    }
    if (project.edited.length) {
      all.push(h('p', {}, `This version has changes to ${plural(project.edited.length, 'file')} ` +
        'from the editor. Apply the patch to your project, or its next deploy takes them back.'))
    }
    return all
  }

  /**
   * Moves the changes to another version. A file that both have changed is not merged.
   * @param {string} to
   */
  async function moveTo(to) {
    /** @type {Project} */
    const theirs = await ask('worker-files', {worker, version: to}, signal)
    const now = new Map(Object.entries(theirs.files)), {changes} = draft()
    const pending = Object.entries(changes).filter(([n, mine]) => (now.get(n) ?? null) !== mine)
    const both = pending.map(([n]) => n).filter(n => now.get(n) !== stored.get(n))
    if (both.length || !handOver(to, pending, ['percent', 'message'])) {
      throw new Error(`cannot continue from ${to}: ` + (both.length ?
        `it has changed ${both.join(', ')} too` : 'you have changes to it already') +
        '; apply the patch to the project, or click “Keep my code” to replace that version')
    }
    return ''
  }

  /**
   * Gives up this draft for one of another version, and opens that. It overwrites none.
   * @param {string} to
   * @param {[string, string | null][]} changes
   * @param {string[]} fields whose values go along
   */
  function handOver(to, changes, fields = []) {
    if (changes.length) {
      if (loadDraft(draftKey(worker, to))) return false
      saveDraft(draftKey(worker, to), {over: project.split, changes: Object.fromEntries(changes)})
    }
    saveDraft(key, null)
    pane.inert = true // a key before the next page would begin this draft again
    if (!signal.aborted) openWith(linkTo(open, to), fields)
    return true
  }

  async function look() {
    /** @type {{workers: {name: string, split: Project['split']}[]}} */
    const {workers} = await ask('worker-list', {}, signal)
    const split = workers.find(w => w.name === worker)?.split ?? project.split
    if (sameSplit(split, project.split)) return
    project.split = split
    draw()
  }

  // Others deploy too. A failure here needs no word: the header shows a node that is silent.
  async function watch() {
    while (!signal.aborted) {
      await pause(2000)
      if (!busy && !document.hidden) await look().catch(() => {})
    }
  }

  /**
   * @param {string} doing
   * @param {() => Promise<string>} work returns what to say
   */
  async function run(doing, work) {
    if (busy) return
    busy = true
    showProblem('')
    tell(said, doing)
    draw()
    try {
      tell(said, await work())
    } catch (e) {
      tell(said, '')
      showProblem(clip(/** @type {Error} */ (e).message, 20_000))
    }
    busy = false
    draw()
  }

  // It deploys the changes that the diff shows, over the split that the diff was made for. Another
  // tab or user may change either while the dialog is open.
  async function deploy() {
    const sent = files(), changed = structuredClone(request())
    const diff = await ask('worker-diff', changed, signal, buildTime)
    project.split = diff.split
    if (overtaken()) {
      throw new Error(`cannot deploy ${worker}: somebody has deployed it since you began; click ` +
        '“Continue from” or “Keep my code”')
    }
    const deployment = {...changed, over: diff.split, percent: percent.valueAsNumber,
      message: message.value}
    tell(said, '')
    if (!await confirmDeployment(deployment, diff, signal)) return 'Nothing was deployed.'
    tell(said, 'Deploying…')
    // Leaving the page does not end a deployment, so it gets no signal.
    const done = await attempt(() => ask('worker-deploy', deployment, undefined, buildTime))
    project.split = done.split
    const words = [`Deployed: ${splitText(done.split)}`, ...done.warnings].join('; ') + '.'
    // The new version has the changes. Only what was typed meanwhile is still a draft.
    const later = [...files()].filter(([name, now]) => now !== sent.get(name))
    if (done.version !== version && handOver(done.version, later) && !signal.aborted) news = words
    return words
  }

  const preview = previewPanel(worker, linked, signal)
  const previewButton = button('Preview', () => run('Starting the preview…', async () => {
    await preview.start(request())
    preview.element.scrollIntoView({block: 'nearest'})
    return `The preview got your changes at ${clock(Date.now()).slice(0, 8)}. Click it again ` +
      'after further ones.'
  }), 'main')
  const patchButton = button('Download patch', () => run('', async () => {
    const made = await ask('worker-patch', request(), signal)
    download(`${worker}-${version}.patch`, made.patch)
    return `In the project’s directory, run: git apply ${worker}-${version}.patch`
  }))
  const discardButton = button('Discard', () => {
    if (!confirm(`Lose your changes to ${plural(Object.keys(draft().changes).length, 'file')}?`)) {
      return
    }
    saveDraft(key, null)
    showProblem('')
    tell(said, '')
    show(open)
  })
  const deployButton = h('button', {id: 'deploy'}, 'Deploy')
  const percent = keptField('percent',
    h('input', {id: 'percent', type: 'number', min: 0, max: 100, value: 100, required: true}))
  const message = keptField('message',
    h('input', {id: 'message', maxlength: 256, autocomplete: 'off', onkeydown: noSubmit}))
  percent.addEventListener('keydown', noSubmit)
  previewButton.id = 'preview'
  patchButton.id = 'patch'
  const actions = h('form', {class: 'fields actions', onsubmit: (/** @type {Event} */ e) => {
    e.preventDefault()
    run('Comparing…', deploy)
  }}, previewButton, !project.read_only && [patchButton, discardButton,
    h('label', {class: 'wide'}, 'Message', message),
    h('label', {class: 'narrow'}, 'Percent', percent), deployButton])

  addEventListener('storage', e => e.key === key && show(open), {signal})
  show(open)
  showProblem(problem.value)
  if (news) tell(said, news)
  news = ''
  watch()
  return [h('div', {class: 'desk'}, h('div', {class: 'bench'}, banner,
    h('div', {class: 'split'}, list.element, pane), problems, actions, unsaved, said),
  preview.element)]
}

/**
 * Enter in a field must not deploy.
 * @param {KeyboardEvent} e
 */
function noSubmit(e) {
  if (e.key === 'Enter') e.preventDefault()
}
