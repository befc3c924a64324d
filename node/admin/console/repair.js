// Retries, resolves, wakes, cancels or restarts runs of a flow or a workflow, after a confirmation.
import {ask} from './api.js'
import {clip, h, note, plural, tell, text, visible} from './dom.js'
import {kept, keptField, setField} from './state.js'

/**
 * A run of a workflow has version 0. open has its open steps as NAME#OCCURRENCE, if they are known.
 * Only a run's own page has steps: those from which a restart may begin.
 * @typedef {{object: string, state: string, step?: string, version?: number, canceled?: boolean,
 *   restarts?: number, open?: string[], steps?: string[]}} Target
 */
/**
 * @typedef {{action: string, value?: string, fail?: string, step?: string, from?: string,
 *   drop_events?: boolean}} Repair
 */

const atOnce = 3 // a browser has only six connections to a host

/** @type {Record<string, string>} */
const effects = {
  Retry: 'A failed compensation step runs again, and a failing step skips its backoff.',
  Resolve: 'The step gets this result and will not run. This cannot be undone.',
  Wake: 'A stuck run continues if the deployed code fits it.',
  Cancel: 'The next unfinished step fails, and compensation begins. This cannot be undone.',
}

/** @type {Record<string, string>} */
const workflowEffects = {...effects,
  Retry: 'A failed rollback runs again, and a failing step skips its backoff. An interrupted ' +
    'step without retries runs again, although it may have had its effect.',
  Cancel: 'The run is terminated, and its rollbacks begin. This cannot be undone.',
}

const restartEffect = 'The steps run again, with their effects. Earlier ones keep their results. '
const sameKeys = "Idempotency keys made of the run's ID stay the same unless they have " +
  'event.rollbacks too, so another system may ignore a step that was rolled back.'

/**
 * repairView offers the repairs for the unfinished runs among those given to show, and a restart
 * for the failed ones.
 * @param {{state?: string, step?: string}} filter which has selected the runs
 * @param {() => void} changed
 * @returns {{element: HTMLElement, show: (runs: Target[]) => void}}
 */
export function repairView(filter, changed) {
  /** @type {Target[]} */
  let targets = []
  /** @type {Target[]} */
  let failed = []
  let busy = false
  // The form that is open, if it has fields. It comes back only for the same step.
  const form = kept('repair form ' + JSON.stringify(filter), '')
  let wanted = form.value
  const said = note(), offer = h('div', {class: 'offer'})
  const problems = kept('repair problem', '')
  tell(said, problems.value, true)
  const buttons = h('span', {hidden: true}, Object.keys(effects).map(verb =>
    [h('button', {name: verb.toLowerCase(), onclick: () => busy || propose(verb, targets)},
      verb + '…'), ' ']))
  const restart = h('button',
    {name: 'restart', hidden: true, onclick: () => busy || proposeRestart(failed)}, 'Restart…')
  const bar = h('p', {hidden: true}, buttons, restart)

  // What was chosen for one repair must not be offered for the next.
  function closeOffer() {
    for (const f of offer.querySelectorAll('input, select')) setField(f, f.options?.[0].value ?? '')
    offer.replaceChildren()
    form.value = ''
  }

  /**
   * A run that somebody has stopped must be asked for. Otherwise a restart after an outage would
   * bring back the orders that customers have canceled.
   * @param {Target} run
   */
  function isRestartable({state, canceled, steps}) {
    if (steps || filter.state === 'terminated') return ['failed', 'terminated'].includes(state)
    return state === 'failed' && !canceled
  }

  /** @param {Target[]} chosen */
  function proposeRestart(chosen) {
    const [{object, version, steps}] = chosen
    const what = plural(chosen.length, 'run')
    const from = keptField('restart from', steps ?
      h('select', {name: 'from'}, h('option', {value: ''}, 'the beginning'),
        steps.map(name => h('option', {value: name}, visible(name)))) :
      h('input', {name: 'from', placeholder: 'the beginning'}))
    const events = keptField('restart events', h('select', {name: 'events'},
      h('option', {value: 'keep'}, 'keep them'),
      h('option', {value: 'drop'}, 'discard them, and wait for new ones')))
    const back = h('button', {onclick: closeOffer}, 'Back')
    const confirm = () => repairAll(chosen,
      {action: 'restart', from: from.value, drop_events: events.value === 'drop'})
    const leavesOut = !steps && filter.state !== 'terminated'

    tell(said, wanted && problems.value, true)
    offer.replaceChildren(
      h('p', {}, 'Restart ', chosen.length > 1 ? what : text(clip(object, 300)), '? ',
        leavesOut ? 'Canceled runs are left out. ' : null, restartEffect,
        version === 0 ? sameKeys : null),
      h('p', {class: 'fields'}, h('label', {}, 'From step', from),
        h('label', {}, 'Received events', events)),
      h('button', {class: 'main', onclick: confirm}, `Restart ${what}`), back)
    form.value = 'Restart'
    back.focus({preventScroll: Boolean(wanted)})
  }

  /**
   * @param {string} verb
   * @param {Target[]} chosen stays the same if the page is refreshed meanwhile
   */
  function propose(verb, chosen) {
    const [{object, step, version, open = []}] = chosen, resolves = verb === 'Resolve'
    const sameStep = chosen.every(r => r.step === step)
    offer.replaceChildren()
    form.value = resolves && sameStep ? `Resolve ${step}` : ''
    if (resolves && !sameStep) {
      tell(said, 'These runs are at different steps. Filter by one step to resolve it.', true)
      return
    }
    /** @param {string} name */
    const field = name => keptField(`${verb} ${name} ${step} ${open}`, h('input', {name}))
    const value = field('value'), fail = field('fail')
    const back = h('button', {onclick: closeOffer}, 'Back')
    const what = plural(chosen.length, 'run')
    const choice = resolves && open.length > 0 && keptField('resolve step',
      h('select', {name: 'open'}, open.map(name => h('option', {value: name}, visible(name)))))
    const confirm = () => {
      try {
        if (resolves && value.value.trim()) JSON.parse(value.value)
      } catch {
        tell(said, 'Result: this is not JSON. Text needs double quotes.', true)
        return value.focus()
      }
      repairAll(chosen, {action: verb.toLowerCase(), value: value.value.trim(), fail: fail.value,
        step: choice ? choice.value : undefined})
    }
    tell(said, wanted && problems.value, true)
    offer.append(
      h('p', {}, verb, ' ', chosen.length > 1 ? what : text(clip(object, 300)),
        sameStep && step && !choice ? [' at ', text(step)] : null, '? ',
        (version === 0 ? workflowEffects : effects)[verb]),
      ...resolves ? [h('p', {class: 'fields'}, choice ? h('label', {}, 'Step', choice) : null,
        h('label', {}, 'Result as JSON, if any', value),
        h('label', {}, 'Or the name of an error', fail))] : [],
      h('button', {class: 'main', onclick: confirm}, `${verb} ${what}`), back)
    back.focus({preventScroll: Boolean(wanted)})
  }

  /**
   * repairAll takes no signal: leaving the page must not leave half of the runs out.
   * @param {Target[]} chosen
   * @param {Repair} repair
   */
  async function repairAll(chosen, repair) {
    closeOffer()
    busy = true
    problems.value = 'You left the page during a repair. It may have run.'
    const left = [...chosen].reverse()
    const restarts = repair.action === 'restart'
    let accepted = 0, skipped = 0, problem = ''
    const count = () => `Accepted by ${accepted} of ${plural(chosen.length, 'run')}`
    await Promise.all(Array.from({length: atOnce}, async () => {
      for (let run; (run = left.pop());) {
        tell(said, count() + '…')
        // Only wake and cancel may reach a step or an end that the operator has not seen.
        const guard = ['wake', 'cancel'].includes(repair.action) ? filter : run
        const answer = await ask('call', {object: run.object, method: 'Repair',
          argument: {...repair, if_state: guard.state, if_step: repair.step ? '' : guard.step,
            if_restarts: restarts ? run.restarts : undefined}})
          .catch(e => ({outcome: 'may-have-run', error: e.message}))
        if (answer.outcome === 'may-have-run') {
          left.length = 0
          problem = `Stopped at ${run.object}, where it may have run: ${answer.error}`
        } else if (answer.error) problem ||= `${run.object}: ${answer.error}`
        else if (answer.result) accepted++
        else skipped++
      }
    }))
    busy = false
    tell(said, count() + (skipped ? `; ${skipped} had moved on or needed none. ` : '. ') +
      visible(clip(problem, 2000)), Boolean(problem))
    problems.value = problem && (said.textContent ?? '')
    changed()
  }

  return {
    element: h('div', {class: 'repair'}, bar, offer, said),
    show(runs) {
      targets = runs.filter(r => ['running', 'undoing', 'stuck', 'paused'].includes(r.state))
      failed = runs.filter(isRestartable)
      buttons.hidden = !targets.length
      restart.hidden = !failed.length
      bar.hidden = buttons.hidden && restart.hidden
      if (bar.hidden) return
      if (wanted === 'Restart' && failed.length) proposeRestart(failed)
      if (targets.length && wanted === `Resolve ${targets[0].step}`) propose('Resolve', targets)
      wanted = ''
    },
  }
}
