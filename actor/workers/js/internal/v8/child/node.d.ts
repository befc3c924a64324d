// What boot.cjs gives the modules in the Worker's context. The objects that these functions return
// belong to Node's context. Keep them in variables, and pass none to a built-in function: the
// Worker may have replaced it.
import type { Mark } from "./marks.js"

export type Loader = {
  /** Takes and returns a list of names as JSON. It throws if there is no such module. */
  resolve(importer: string, names: string): string
  /** Returns JavaScript as text, and WebAssembly as bytes. */
  read(identifier: string): string | ArrayBuffer
}

export function setLoader(resolve: Loader["resolve"], read: Loader["read"]): void
/** Returns the namespace of a module that has no top-level await. */
export function importNow(importer: string, name: string): any
/** Returns the namespace at once, and calls done after the last top-level await. */
export function importMain(identifier: string, done: (namespace: any) => void,
  failed: (error: unknown) => void): any

/** Both block, and return the number of bytes. */
export function read(to: Uint8Array, at: number): number
export function write(from: Uint8Array, start: number, end: number): number
export function exit(why: string): void
/** Calls back after all promise jobs, and after the reports of unhandled rejections. */
export function runLater(callback: () => void): void
export function listen(unhandled: (promise: Promise<unknown>, reason: unknown) => void,
  handled: (promise: Promise<unknown>) => void, uncaught: (error: unknown) => void): void

/** V8 carries a mark along each continuation. */
export function getMark(): Mark | undefined
export function setMark(mark: Mark): void
export function watchPromises(made: (promise: object, parent?: object) => void): void

export function collect(): void
export function makeToken(key: number): { key: number }
/** Collects garbage, and returns a text with the keys of the tokens that remain. */
export function describeTokens(): string
/** Returns the bytes of all objects and buffers, with the garbage and without WebAssembly. */
export function measureHeap(): number
export function measureYoung(): { used: number, resident: number }

export function isOuterError(error: unknown): boolean
/** Calls a function of util.types. */
export function isType(name: string, value: unknown): boolean
export function inspectPromise(promise: unknown): string

export function viewBytes(memory: ArrayBufferLike, start: number, size: number): Buffer
export function measureText(text: string, encoding: string): number
export function compareBytes(a: Uint8Array, b: Uint8Array): number
export function isASCII(bytes: Uint8Array): boolean
export function isUTF8(bytes: Uint8Array): boolean
export function encodeInto(text: string, target: Uint8Array): { read: number, written: number }
export function atob(text: string): string
export function btoa(text: string): string
export function parseURL(url: string, base?: string): URL | null
/** Returns each name, followed by its value. */
export function parseQuery(query: string): string[]
export function formatQuery(names: string[], values: string[]): string
export function fillRandom(bytes: Uint8Array): void
export function makeUUID(): string
export function hash(name: string, data: Uint8Array): Uint8Array
export function hmac(name: string, key: Uint8Array, data: Uint8Array): Uint8Array
/** Its time depends only on the lengths. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean

/** Reports whether Node has applied the flags that confine this process. */
export function isConfined(): boolean
