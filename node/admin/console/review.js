// The dialog that shows a deployment's diff, and asks for confirmation.
import {ask} from './api.js'
import {clip, h, plural, text, visible} from './dom.js'
import {splitText} from './drafts.js'
import {trafficTable} from './traffic.js'

/** @typedef {{name: string, state: string, hunks: string}} FileDiff */
/** @typedef {{from: string, split: import('./drafts.js').Split, files: FileDiff[]}} Diff */

// A larger diff would be slow to draw.
const shownLines = 5000, shownChars = 2000

/** @type {Record<string, string>} the element of a line, by its first character */
const lineTags = {'+': 'ins', '-': 'del', '@': 'small', '\\': 'small'}

/** @param {FileDiff[]} files */
function drawFiles(files) {
  let room = shownLines
  return files.map(({name, state, hunks}) => {
    const lines = hunks.split('\n').slice(0, -1), shown = lines.slice(0, room)
    room -= shown.length
    return h('section', {class: 'diff'}, h('h3', {}, text(name), ' ', h('small', {}, state)),
      h('pre', {}, shown.map(line => h(lineTags[line[0]] ?? 'span', {},
        clip(line, shownChars).split('\t').map(visible).join('\t'), '\n'))),
      !hunks && h('p', {class: 'dim'}, 'It is empty, binary or too large, or only its line ' +
        'endings differ.'),
      shown.length < lines.length && h('p', {class: 'system'},
        `Not shown: ${plural(lines.length - shown.length, 'more line')}.`))
  })
}

/**
 * confirmDeployment reports whether the user wants to deploy. Leaving the page means no.
 * @param {{worker: string, version: string, percent: number, message: string}} deployment
 * @param {Diff} diff
 * @param {AbortSignal} signal
 * @returns {Promise<boolean>}
 */
export async function confirmDeployment({worker, version, percent, message}, diff, signal) {
  const {from, split, files} = diff
  // The counts are only advice, so their failure must not stop a deployment.
  const traffic = split.next && await ask('worker-traffic', {}, signal).catch(() => null)
  if (signal.aborted) return false
  /** @type {HTMLDialogElement} */
  const dialog = h('dialog', {class: 'review', 'aria-labelledby': 'question'},
    h('h2', {id: 'question'}, 'Deploy ', text(worker, ''),
      ` to ${percent === 100 ? 'all' : percent + ' % of the'} requests and objects?`),
    h('p', {}, `It now runs ${splitText(split)}. Objects that change their version restart, and ` +
      'keep their storage.', percent === 100 && !split.next &&
      ' For a gradual rollout, cancel and lower “Percent”.'),
    message && h('p', {}, 'Message: ', text(message, '')),
    h('div', {class: 'changes', tabindex: 0},
      traffic && h('div', {class: 'traffic'}, trafficTable(worker, split, traffic)),
      from !== split.stable && h('p', {class: 'system'},
        'The running version has no stored sources, so this diff has only your own changes.'),
      h('p', {class: 'dim'}, `Compared with ${from}: changes to ${plural(files.length, 'file')}.`,
        version !== split.stable &&
        ` Packages, assets and settings come from ${version}, and are not compared.`),
      drawFiles(files)),
    h('div', {class: 'answers'},
      h('button', {id: 'cancel', autofocus: true, onclick: () => dialog.close()}, 'Cancel'),
      h('button', {id: 'confirm', class: 'main',
        // The second half of a double click on “Deploy” may land here.
        onclick: (/** @type {MouseEvent} */ e) => e.detail < 2 && dialog.close('deploy')},
      `Deploy to ${percent} %`)))
  document.body.append(dialog)
  dialog.showModal()
  const cancel = () => dialog.close()
  signal.addEventListener('abort', cancel)
  await new Promise(closed => { dialog.onclose = closed })
  signal.removeEventListener('abort', cancel)
  dialog.remove()
  return dialog.returnValue === 'deploy'
}
