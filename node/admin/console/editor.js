// The editor of a Worker's version.
import {ask} from './api.js'
import {codeArea} from './code.js'
import {clip, h, note, plural, tell, text, visible} from './dom.js'
import {buildTime, draftKey, editorLink, loadDraft, sameSplit, saveDraft, splitText}
  from './drafts.js'
import {previewPanel} from './preview.js'

/**
 * @typedef {object} Project
 * @property {string} entry
 * @property {boolean} read_only
 * @property {Record<string, string | null>} files null: binary, or too large
 * @property {import('./drafts.js').Split} split
 */

/**
 * @param {string} worker
 * @param {string} version
 * @param {string | null} file the one to open
 * @param {AbortSignal} signal
 */
export function editor(worker, version, file, signal) {
  const said = note()
  const element = h('div', {class: 'page editor'},
    h('h1', {}, h('a', {href: '#/workers'}, 'Workers'), ' / ', text(worker, ''), ' / ',
      text(version)), said)
  tell(said, 'Loading…')
  ask('worker-files', {worker, version}, signal).then(project => {
    said.replaceWith(...workbench(worker, version, project, file, signal))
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
 * @param {string | null} wanted
 * @param {AbortSignal} signal
 */
function workbench(worker, version, project, wanted, signal) {
  const key = draftKey(worker, version), stored = new Map(Object.entries(project.files))
  // It is read for each use: another tab may have changed it.
  const draft = () => loadDraft(key) ?? {over: project.split, changes: {}}
  const request = () => ({worker, version, changes: draft().changes})
  const files = () => new Map([...stored, ...Object.entries(draft().changes)])
  /** @type {Map<string, ReturnType<typeof codeArea>>} each keeps its own history of undo */
  const areas = new Map()
  let open = wanted && files().has(wanted) ? wanted : project.entry, busy = false

  /** @param {string} name */
  const linkTo = name => `${editorLink(worker, version)}?file=${encodeURIComponent(name)}`
  const list = h('nav', {class: 'classes files', 'aria-label': 'Files'})
  const pane = h('div', {class: 'fill'}), fileBar = h('div', {class: 'bar'})
  const banner = h('div', {class: 'offer'}), said = note(), unsaved = note()
  const problems = h('pre', {class: 'findings problems', role: 'alert', hidden: true})

  /** @type {(words: string, act: () => unknown, kind?: string) => HTMLButtonElement} */
  const button = (words, act, kind) =>
    h('button', {type: 'button', class: kind, onclick: act}, words)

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

  /**
   * @param {string} name
   * @param {string | null | undefined} content null removes the file; undefined takes all back
   */
  function change(name, content) {
    const d = draft()
    if (content === undefined || content === (stored.get(name) ?? null)) delete d.changes[name]
    else d.changes[name] = content
    tell(unsaved, saveDraft(key, d) ? '' : 'The browser cannot store your changes. Download the ' +
      'patch before you close or reload this tab.', true)
    draw()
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
    if (!signal.aborted) {
      history.replaceState(null, '', linkTo(open))
    }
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
    if (!files().has(name)) change(name, '')
    show(name)
  }

  function draw() {
    const {changes, over} = draft(), count = Object.keys(changes).length, {split} = project
    /** @param {string} name */
    const state = name => !Object.hasOwn(changes, name) ? '' :
      changes[name] === null ? 'removed' : stored.has(name) ? 'changed' : 'new'
    list.replaceChildren(...[...files().keys()].sort().map(name => h('a', {
      href: linkTo(name),
      'aria-current': name === open ? 'page' : null,
      onclick: (/** @type {Event} */ e) => {
        e.preventDefault()
        show(name)
      }}, text(name), h('small', {class: 'system'}, ' ', state(name)))))
    fileBar.replaceChildren(text(open))
    if (!project.read_only) {
      list.append(button('New file', add, 'quiet'))
      if (state(open)) {
        fileBar.append(button('Undo all', () =>
          replace(`Lose your changes to ${open}?`, undefined), 'quiet'))
      }
      if (open !== project.entry && stored.get(open) != null && state(open) !== 'removed') {
        fileBar.append(button('Remove', () => replace(`Remove ${open}?`, null), 'quiet'))
      }
    }
    previewButton.disabled = busy
    deployButton.disabled = patchButton.disabled = discardButton.disabled = busy || !count

    const newest = split.next || split.stable
    banner.replaceChildren(...project.read_only ?
      [h('p', {}, 'This code is the output of a build, such as Vite’s, so it is read-only.')] :
      !sameSplit(over, split) ?
        [h('p', {}, `${worker} was deployed since you began, and now runs ${splitText(split)}.`),
          button(`Continue from ${newest}`, () => run('Moving your changes…', moveTo))] :
        !count && version !== newest ?
          [h('p', {}, `This is not the newest code: ${worker} runs ${splitText(split)}.`)] : [])
  }

  // Moves the changes to the version that runs now. A file that both have changed is not merged.
  async function moveTo() {
    await look()
    const to = project.split.next || project.split.stable, {changes} = draft()
    /** @type {Project} */
    const theirs = await ask('worker-files', {worker, version: to}, signal)
    const now = new Map(Object.entries(theirs.files))
    const pending = Object.entries(changes).filter(([n, mine]) => (now.get(n) ?? null) !== mine)
    const both = pending.map(([n]) => n).filter(n => now.get(n) !== stored.get(n))
    if (both.length || to !== version && loadDraft(draftKey(worker, to))) {
      throw new Error(`cannot continue from ${to}: ` + (both.length ?
        `it has changed ${both.join(', ')} too` : 'you have changes to it already') +
        '; download the patch, and apply it to the project')
    }
    const moved = {over: project.split, changes: Object.fromEntries(pending)}
    if (saveDraft(draftKey(worker, to), moved) && to !== version) saveDraft(key, null)
    if (to !== version) location.hash = editorLink(worker, to)
    return ''
  }

  async function look() {
    /** @type {{workers: {name: string, split: Project['split']}[]}} */
    const {workers} = await ask('worker-list', {}, signal)
    project.split = workers.find(w => w.name === worker)?.split ?? project.split
  }

  /**
   * @param {string} doing
   * @param {() => Promise<string>} work returns what to say
   */
  async function run(doing, work) {
    if (busy) return
    busy = problems.hidden = true
    tell(said, doing)
    draw()
    try {
      tell(said, await work())
    } catch (e) {
      tell(said, '')
      problems.replaceChildren(...linked(clip(/** @type {Error} */ (e).message, 20_000)))
      problems.hidden = false
    }
    busy = false
    draw()
  }

  // Leaving the page does not end a deployment, so it gets no signal.
  async function deploy() {
    const {over} = draft()
    try {
      const done = await ask('worker-deploy', {...request(), over,
        percent: percent.valueAsNumber, message: message.value}, undefined, buildTime)
      // The changes stay: for a higher percentage, and for the patch.
      project.split = done.split
      saveDraft(key, {...draft(), over: done.split})
      return [`Deployed: ${splitText(done.split)}`, ...done.warnings].join('; ') +
        '. Apply the patch to your project, or its next deploy takes these changes back.'
    } catch (e) {
      await look().catch(() => {}) // somebody else may have deployed
      throw e
    }
  }

  const preview = previewPanel(worker, linked, signal)
  const previewButton = button('Preview', () => run('Starting the preview…', async () => {
    await preview.start(request())
    return 'The preview has your changes. Click it again after further ones.'
  }))
  const patchButton = button('Download patch', () => run('', async () => {
    const {patch} = await ask('worker-patch', request(), signal)
    download(`${worker}-${version}.patch`, patch)
    return `In the project’s directory, run: git apply ${worker}-${version}.patch`
  }))
  const discardButton = button('Discard', () => {
    if (!confirm(`Lose your changes to ${plural(Object.keys(draft().changes).length, 'file')}?`)) {
      return
    }
    saveDraft(key, null)
    problems.hidden = true
    tell(said, '')
    show(open)
  })
  const deployButton = h('button', {class: 'main', id: 'deploy'}, 'Deploy')
  const percent = h('input', {id: 'percent', type: 'number', min: 0, max: 100, value: 100,
    required: true})
  const message = h('input', {id: 'message', maxlength: 256, autocomplete: 'off',
    onkeydown: noSubmit})
  percent.addEventListener('keydown', noSubmit)
  previewButton.id = 'preview'
  patchButton.id = 'patch'
  const actions = h('form', {class: 'fields actions', onsubmit: (/** @type {Event} */ e) => {
    e.preventDefault()
    run('Deploying…', deploy)
  }}, previewButton, !project.read_only && [patchButton, discardButton,
    h('label', {class: 'wide'}, 'Message', message),
    h('label', {class: 'narrow'}, 'Percent', percent), deployButton])

  addEventListener('storage', e => e.key === key && show(open), {signal})
  show(open)
  return [banner, h('div', {class: 'split'}, list, pane), problems, actions, unsaved, said,
    preview.element]
}

/**
 * Enter in a field must not deploy.
 * @param {KeyboardEvent} e
 */
function noSubmit(e) {
  if (e.key === 'Enter') e.preventDefault()
}
