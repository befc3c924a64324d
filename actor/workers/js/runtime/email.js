// The send_email binding. Package compose checks each message, and writes its text.
import { bytesOf, encode, isBufferSource } from "./encoding.js"
import { begin, host } from "./host.js"
import { Response } from "./response.js"
import { isObject } from "./webidl.js"

/** @param {string} code @param {string} text */
const makeError = (code, text) =>
  Object.assign(code === "E_FIELD_MISSING" ? new TypeError(text) : new Error(text), { code })

/** @param {unknown} value */
const toText = (value) => value == null ? undefined : `${value}`

/** @param {any} address */
const toAddress = (address) => isObject(address)
  ? { name: toText(address.name), email: toText(address.email) } : { email: toText(address) }

/** @param {unknown} value one address, or a list */
const toAddresses = (value) => value ? [value].flat().map(toAddress) : []

/** @param {any} headers a record, or Headers */
export const listHeaders = (headers) =>
  (headers?.[Symbol.iterator] ? [...headers] : Object.entries(headers ?? {}))
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => ({ name: toText(name), value: toText(value) }))

/** @param {any} attachment */
function readContent(attachment) {
  const content = attachment?.content
  if (typeof content === "string") return encode(content)
  if (isBufferSource(content)) return bytesOf(content)
  throw makeError("E_VALIDATION_ERROR", "invalid attachment content")
}

/** @param {any} attachment */
const describeAttachment = ({ filename, type, disposition, contentId, content }) => ({
  filename: toText(filename), type: toText(type), disposition: toText(disposition),
  contentId: toText(contentId), isString: typeof content === "string",
})

/** @param {import("./border.js").EmailResult} result */
export function readResult([code, text, omission, level = "warn"]) {
  if (code !== "") throw makeError(code, text)
  if (omission) host.log(level, omission)
  return { messageId: text }
}

/**
 * Gives either form of a message to Go, as a compose.Draft.
 * @template T
 * @param {any} message
 * @param {(op: number, draft: string, contents: Uint8Array[], sender: T) => void} start
 * @param {T} sender
 */
export async function sendDraft(message, start, sender) {
  if (!isObject(message)) throw makeError("E_FIELD_MISSING", "The message must be an object.")

  const draft = { from: toAddress(message.from), to: toAddresses(message.to),
    isRaw: "raw" in message }
  let contents
  if (draft.isRaw) {
    contents = [new Uint8Array(await new Response(message.raw).arrayBuffer())]
  } else {
    const attachments = [...message.attachments ?? []]
    contents = attachments.map(readContent)
    Object.assign(draft, {
      cc: toAddresses(message.cc), bcc: toAddresses(message.bcc),
      replyTo: toAddresses(message.replyTo), subject: toText(message.subject),
      text: toText(message.text), html: toText(message.html),
      headers: listHeaders(message.headers), attachments: attachments.map(describeAttachment),
    })
  }

  /** @type {import("./border.js").EmailResult} */
  const result = await begin(start, JSON.stringify(draft), contents, sender)
  return readResult(result)
}

class SendEmail {
  #name

  /** @param {string} name */
  constructor(name) {
    this.#name = name
  }

  /** @param {unknown} message */
  send(message) {
    return sendDraft(message, host.sendEmail, this.#name)
  }

  get [Symbol.toStringTag]() {
    return "SendEmail"
  }
}

/** @param {string} name */
export const bind = (name) => new SendEmail(name)
