// The global names of a Worker.
import "./errors.js"
import "./language.js"
import { AbortController, AbortSignal } from "./abort.js"
import { Blob, File } from "./blob.js"
import { Body } from "./body.js"
import { console } from "./console.js"
import { AsyncDisposableStack, DisposableStack, SuppressedError } from "./disposable.js"
import { atob, btoa, TextDecoder, TextEncoder } from "./encoding.js"
import { CloseEvent, CustomEvent, ErrorEvent, Event, EventTarget, MessageEvent } from "./events.js"
import { DOMException } from "./exception.js"
import { FormData } from "./formdata.js"
import { flags } from "./flags.js"
import { defineLazily } from "./lazy.js"
import { process } from "./process.js"
import { refused } from "./refused.js"
import { PromiseRejectionEvent, reportError, scope, ServiceWorkerGlobalScope } from "./scope.js"
import * as streams from "./streams.js"
import { fetch } from "./fetch.js"
import { Headers } from "./headers.js"
import { Request } from "./request.js"
import { Response } from "./response.js"
import * as timers from "./timers.js"
import { URL, URLSearchParams } from "./url.js"
import { structuredClone } from "./values.js"
import { WebSocketRequestResponsePair } from "./websocket-hibernation.js"
import { WebSocket, WebSocketPair } from "./websocket.js"

/** @param {Record<string, any>} values */
function install(values) {
  for (const [name, value] of Object.entries(values)) {
    Object.defineProperty(globalThis, name, { value, writable: true, configurable: true })
  }
}

install({
  self: globalThis,
  global: globalThis,
  console,
  DOMException,
  structuredClone,
  process,
  ...timers.globals,
  AbortController, AbortSignal,
  atob, btoa, TextDecoder, TextEncoder,
  CloseEvent, CustomEvent, ErrorEvent, Event, EventTarget, MessageEvent,
  URL, URLSearchParams,
  Body, fetch, Headers, Request, Response,
  Blob, File, FormData,
  WebSocket, WebSocketPair, WebSocketRequestResponsePair,
  ...streams.globals,
  AsyncDisposableStack, DisposableStack, SuppressedError,
  PromiseRejectionEvent, reportError,
  addEventListener: scope.addEventListener.bind(scope),
  removeEventListener: scope.removeEventListener.bind(scope),
  dispatchEvent: scope.dispatchEvent.bind(scope),
  ...refused,
})
defineLazily(globalThis, "./streams-byob.js", "ReadableStreamBYOBReader")
defineLazily(globalThis, "./compression.js", "CompressionStream", "DecompressionStream")
defineLazily(globalThis, "./html-rewriter.js", "HTMLRewriter")
defineLazily(globalThis, "./caches.js", "caches", "Cache", "CacheStorage")
defineLazily(globalThis, "./channel.js", "MessageChannel", "MessagePort")
defineLazily(globalThis, "./crypto.js", "crypto", "Crypto", "CryptoKey", "SubtleCrypto")
defineLazily(globalThis, "./urlpattern.js", "URLPattern")
defineLazily(globalThis, "./cloudflare.js", "Cloudflare")
defineLazily(globalThis, "./performance.js", "performance", "Performance", "PerformanceEntry",
  "PerformanceMark", "PerformanceMeasure", "PerformanceObserver", "PerformanceObserverEntryList",
  "PerformanceResourceTiming")
defineLazily(globalThis, "./navigator.js", "navigator", "Navigator")
Object.setPrototypeOf(globalThis, ServiceWorkerGlobalScope.prototype)
Reflect.deleteProperty(globalThis, Symbol.toStringTag) // QuickJS's own would hide the class's
install({ ServiceWorkerGlobalScope, origin: "null" })
defineLazily(globalThis, "./scope-classes.js", "WorkerGlobalScope", "ExtendableEvent",
  "FetchEvent", "ScheduledEvent")
if (flags.enable_nodejs_global_timers) {
  defineLazily(globalThis, "./timer-objects.js", "setTimeout", "setInterval", "setImmediate")
}
