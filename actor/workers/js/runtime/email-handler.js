// Runs the handler email: see email_receive.go. This module loads at its first use.
import { Source } from "./body.js"
import { listHeaders, readResult, sendDraft } from "./email.js"
import { headersOf } from "./headers.js"
import { begin, describeWithCauses, host, report } from "./host.js"
import { Inlet } from "./inlet.js"
import { runHandler } from "./triggers.js"

/**
 * The promise of a forward or a reply. It knows whether the code has asked for its outcome.
 * @extends {Promise<unknown>}
 */
class Sending extends Promise {
  isObserved = false

  static get [Symbol.species]() {
    return Promise
  }

  /** @param {any} [resolved] @param {any} [rejected] @returns {Promise<any>} */
  then(resolved, rejected) {
    this.isObserved = true
    return super.then(resolved, rejected)
  }
}

/** @param {number} context @param {unknown} to @param {unknown} headers */
const forward = async (context, to, headers) => readResult(
  await begin(host.forwardEmail, `${to}`, JSON.stringify(listHeaders(headers)), context))

/**
 * Returns why another delivery would end with the same exception, or "".
 * @param {unknown} error
 */
const explainFinal = (error) => host.explainFinalEmail(describeWithCauses(error).join("\n"))

/**
 * Returns the reason to reject the message, or null.
 *
 * A handler that fails with a final refusal must not be retried, because each retry would repeat
 * its other effects. The failure is logged, and the message is rejected unless it was forwarded.
 * @param {import("./host.js").Context} context
 * @param {object} ctx
 * @param {string} from
 * @param {string} to
 * @param {string} lines
 * @param {[number, number]} raw
 */
export async function runEmail(context, ctx, from, to, lines, [inlet, rawSize]) {
  /** @type {string | null} */
  let rejection = null
  /** @type {[Sending, unknown][]} */
  const failures = []
  let finalReason = ""
  let isForwarded = false

  /** @param {unknown} error */
  function excuse(error) {
    const reason = explainFinal(error)
    finalReason ||= reason
    return reason !== ""
  }

  // The event waits for each forward and reply, and fails with one that the code has ignored.
  // Otherwise a forgotten await would acknowledge a message that has gone nowhere.
  /** @param {Promise<unknown>} promise */
  function track(promise) {
    const sending = new Sending((resolve) => resolve(promise))
    context.waitUntil?.(sending.catch((error) => failures.push([sending, error])))
    sending.isObserved = false
    return sending
  }

  // It is a plain object, so that code can pass it or its functions to an object.
  await runHandler(context, ctx, "email", {
    from,
    to,
    raw: new Source(new Inlet(inlet, rawSize)).open(),
    rawSize,
    headers: headersOf(lines, false),
    canBeForwarded: true,
    /** @param {unknown} reason */
    setReject(reason) {
      rejection = `${reason}`
    },
    /** @param {unknown} recipient @param {unknown} [headers] */
    forward: (recipient, headers) => track(forward(context.number, recipient, headers)
      .then((result) => {
        isForwarded ||= result.messageId !== ""
        return result
      })),
    /** @param {unknown} message */
    reply: (message) => track(sendDraft(message, host.replyEmail, context.number)),
  }, excuse)

  for (const [sending, error] of failures) {
    if (sending.isObserved) continue
    if (!excuse(error)) throw error
    report(error)
  }
  if (finalReason === "") return rejection

  // In Promise.all, a final refusal hides the failure of a forward that needs another delivery.
  const hidden = failures.find(([, error]) => explainFinal(error) === "")
  if (hidden) throw hidden[1]
  return rejection ?? (isForwarded ? null : finalReason)
}
