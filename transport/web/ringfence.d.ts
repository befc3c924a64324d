// Type declarations of ringfence.js. Keep this file beside a copy of the module, or name it under
// "paths" in tsconfig.json.

/** What names an object or a call. A number must be below 2 ** 53. */
export type Key = string | number | bigint

/** An int64 or uint64 of a result. It is a bigint if a number would print other digits. */
export type Integer = number | bigint

/** Headers or query parameters. Those that are undefined or null are left out. */
export type Pairs =
  | Record<string, Key | boolean | readonly Key[] | null | undefined>
  | Iterable<readonly [string, string]>

/** Whether the method ran. Only after "did-not-run" is it always safe to call again. */
export type Outcome = "did-not-run" | "may-have-run" | "ran"

export interface CallOptions {
  /** Where the web port is. Default: where the module came from. */
  url?: string | URL
  /** Headers of every call, such as Authorization. */
  headers?: Pairs | Headers
  /** As for fetch: "include" sends cookies to other origins. */
  credentials?: "omit" | "same-origin" | "include"
  /** Of a call, in milliseconds. Default: 30000. */
  timeout?: number
  /** Names a call, which then takes effect once. Default: a random key. false sends none. */
  idempotencyKey?: Key | false
  signal?: AbortSignal
}

/** An object whose class has the methods of T. Each returns a promise. */
export type Remote<T> = {
  readonly [M in keyof T]: T[M] extends (...argument: infer A) => infer R
    ? (...argument: A) => Promise<Awaited<R>>
    : never
}

/** Returns an object of the cluster. T describes the methods of its class. */
export function object<T = Record<string, (argument?: any) => any>>(
  type: string, key: Key, options?: CallOptions): Remote<T>

/** The body of an error response. */
export interface Problem {
  /** The HTTP status, or 0 if no answer came. */
  status: number
  title: string
  detail: string
  /** The kind of error, such as "App" or "Overloaded". */
  code: string
  outcome: Outcome
  /** The application's own name of the error, or "". */
  app: string
  /** The object concerned as Class/key, or "". */
  object: string
  /** Milliseconds to wait before the next call, from the header Retry-After. */
  retryAfter?: number
}

/** How a call fails. A value that cannot be sent exactly throws a TypeError instead. */
export class RingfenceError extends Error {
  constructor(problem: Problem, options?: { cause?: unknown })
}
export interface RingfenceError extends Omit<Problem, "detail"> {}

export interface ConnectOptions {
  /** Where the web port is, or the base of a path. */
  url?: string | URL
  /** The query that the object's Accept gets. */
  query?: string | Pairs | URLSearchParams
  /** Milliseconds without a sign of life after which a line counts as dead. Default: 35000. */
  silence?: number
}

export interface ConnectionEvents {
  /** There is a new line. The messages that waited for it have left. */
  open: Event
  message: Event & { data: string | ArrayBuffer }
  /** The line has broken. The next attempt comes after wait milliseconds. */
  lost: Event & { code: number, reason: string, wait: number }
  /** The end. unsent are the messages that still waited for a line. */
  close: Event & { code: number, reason: string, unsent: (string | Uint8Array | Blob)[] }
}

/** A WebSocket that is opened anew whenever its line breaks. */
export interface Connection extends EventTarget {
  /** Whether there is a line now. */
  readonly open: boolean
  /** Sends a message, or queues it. Throws after the end, and if 1000 messages wait. */
  send(data: string | ArrayBuffer | ArrayBufferView | Blob): void
  /** Ends the connection. The code is 1000, or 3000 to 4999. */
  close(code?: number, reason?: string): void
  onopen?: ((event: ConnectionEvents["open"]) => void) | null
  onmessage?: ((event: ConnectionEvents["message"]) => void) | null
  onlost?: ((event: ConnectionEvents["lost"]) => void) | null
  onclose?: ((event: ConnectionEvents["close"]) => void) | null
  addEventListener<K extends keyof ConnectionEvents>(type: K,
    listener: (event: ConnectionEvents[K]) => void,
    options?: Parameters<EventTarget["addEventListener"]>[2]): void
  addEventListener(...args: Parameters<EventTarget["addEventListener"]>): void
  removeEventListener<K extends keyof ConnectionEvents>(type: K,
    listener: (event: ConnectionEvents[K]) => void,
    options?: Parameters<EventTarget["removeEventListener"]>[2]): void
  removeEventListener(...args: Parameters<EventTarget["removeEventListener"]>): void
}

/** Opens a WebSocket to an object. */
export function connect(type: string, key: Key, options?: ConnectOptions): Connection
/** Opens a WebSocket that the application's own pages pass on to an object. */
export function connect(path: string | URL, options?: ConnectOptions): Connection
