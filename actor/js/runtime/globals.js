// The global names of a Worker.
import { AbortController, AbortSignal } from "./abort.js"
import { console } from "./console.js"
import { atob, btoa, TextDecoder, TextEncoder } from "./encoding.js"
import { CloseEvent, CustomEvent, ErrorEvent, Event, EventTarget, MessageEvent } from "./events.js"
import { DOMException } from "./exception.js"
import * as timers from "./timers.js"
import { URL, URLSearchParams } from "./url.js"
import { structuredClone } from "./values.js"

/** @param {Record<string, any>} values */
function install(values) {
  for (const [name, value] of Object.entries(values)) {
    Object.defineProperty(globalThis, name, { value, writable: true, configurable: true })
  }
}

install({
  self: globalThis,
  global: globalThis,
  navigator: { userAgent: "Cloudflare-Workers", hardwareConcurrency: 1, language: "en" },
  console,
  DOMException,
  structuredClone,
  ...timers.globals,
  AbortController, AbortSignal,
  atob, btoa, TextDecoder, TextEncoder,
  CloseEvent, CustomEvent, ErrorEvent, Event, EventTarget, MessageEvent,
  URL, URLSearchParams,
})
