// The response to a fetch of a data: URL.
import { Source } from "./body.js"
import { atob } from "./encoding.js"
import { MIMEType } from "./modules/node-mime.js"
import { makeResponse } from "./response.js"

/** @param {string} text */
function normalizeType(text) {
  try {
    return `${new MIMEType(text.startsWith(";") ? `text/plain${text}` : text)}`
  } catch {
    return "text/plain;charset=US-ASCII"
  }
}

/** @param {string} url */
export function fetchData(url) {
  const [, type, base64, data] = /^data: *([^,#]*?)(; *base64 *)?,([^#]*)/i.exec(url) ?? []
  if (data === undefined) throw new TypeError("Invalid data URL.")
  let binary = data.replace(/%([\da-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)))
  try {
    if (base64) binary = atob(binary)
  } catch (cause) {
    throw new TypeError("Invalid data URL.", { cause })
  }
  const headers = `content-type\n${normalizeType(type)}`
  return makeResponse({ status: 200, statusText: "OK", headers },
    new Source(Uint8Array.from(binary, (c) => c.charCodeAt(0))))
}
