// What the clients of all apps share. The Go test runs the servers: it reads this process's
// standard output, and answers the lines that begin with "!" on its standard input.
import { Console } from "node:console"
import { once } from "node:events"
import http from "node:http"
import { createInterface } from "node:readline"
import { text } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"

globalThis.console = new Console(process.stderr) // libraries must not write to the transcript

export const host = "127.0.0.1:7423"
export const origin = `http://${host}`

/** The milliseconds that a condition may take. A step may take twice as long. */
export const patience = 60_000

/** @param {string} line */
export function print(line) {
  process.stdout.write(`${line}\n`)
}

const answers = createInterface({ input: process.stdin })[Symbol.asyncIterator]()

/**
 * Has the Go test do something, such as "restart", and returns its answer.
 * @param {string} command
 * @returns {Promise<string>}
 */
export async function control(command) {
  print(`!${command}`)
  return (await answers.next()).value
}

/**
 * Returns the first value of a condition that is not falsy.
 * @template T
 * @param {() => T | Promise<T>} condition
 * @param {number} limit in milliseconds
 * @returns {Promise<NonNullable<T>>}
 */
export async function until(condition, limit = patience) {
  for (const end = Date.now() + limit; Date.now() < end; await sleep(100)) {
    const value = await condition()
    if (value) return value
  }
  throw new Error(`never true: ${String(condition).replace(/^.*?=>|\s+/gs, " ").trim()}`)
}

/**
 * Returns the value of a promise, and fails if that takes too long.
 * @template T
 * @param {T | Promise<T>} promise
 * @param {number} limit in milliseconds
 * @returns {Promise<T>}
 */
export function inTime(promise, limit = 2 * patience) {
  const late = sleep(limit).then(() => Promise.reject(new Error("no answer")))
  return Promise.race([promise, late])
}

/**
 * Adds a line to the transcript: the result of an action, or its failure.
 * @param {string} name
 * @param {() => unknown} action
 */
export async function step(name, action) {
  try {
    print(`${name}: ${JSON.stringify(await inTime(action()) ?? null)}`)
  } catch (error) {
    console.error(error)
    print(`${name}: failed with ${JSON.stringify(String(error))}`)
  }
}

/**
 * Sends a request, and follows no redirect.
 * @param {string} path or a whole URL
 * @param {RequestInit} [init]
 */
export function send(path, init) {
  return fetch(new URL(path, origin), { redirect: "manual", ...init })
}

/**
 * Returns the status and the body, which is parsed if it is JSON.
 * @param {string} path or a whole URL
 * @param {RequestInit} [init]
 * @returns {Promise<[number, any]>}
 */
export async function get(path, init) {
  const response = await send(path, init)
  const body = await response.text()
  try {
    return [response.status, JSON.parse(body)]
  } catch {
    return [response.status, body.slice(0, 300)]
  }
}

/**
 * @param {string} path
 * @param {string} body JSON
 */
export function post(path, body) {
  return get(path, { method: "POST", headers: { "content-type": "application/json" }, body })
}

/**
 * Sends one message on a new WebSocket, and returns the answer.
 * @param {string} path
 * @param {string} message
 */
export function exchange(path, message) {
  const socket = new WebSocket(`ws://${host}${path}`)
  return new Promise((resolve, reject) => {
    socket.onopen = () => socket.send(message)
    socket.onmessage = event => resolve(event.data)
    socket.onerror = () => reject(new Error("the socket broke"))
  }).finally(() => socket.close())
}

/**
 * Returns the header "cookie" that a response sets, or "".
 * @param {Response} response
 */
export function readCookies(response) {
  return response.headers.getSetCookie().map(cookie => cookie.split(";")[0]).join("; ")
}

let cookie = ""

/**
 * Loads a page or submits a form, with the cookies of earlier visits. Returns the status, the
 * location and the bold texts.
 * @param {string} path
 * @param {Record<string, string>} [form]
 */
export async function visit(path, form) {
  const response = await send(path, {
    method: form ? "POST" : "GET",
    headers: { cookie, origin, accept: "text/html" },
    body: form && new URLSearchParams(form),
  })
  cookie = readCookies(response) || cookie
  const bold = [...(await response.text()).matchAll(/<b>(.*?)<\/b>/g)].map(match => match[1])
  return [response.status, response.headers.get("location"), ...bold]
}

/**
 * Plays the other party of an app, such as a model, on 127.0.0.1:9100.
 * @param {(body: string, response: http.ServerResponse) => unknown} handle
 */
export async function serveMock(handle) {
  const server = http.createServer(async (request, response) => {
    handle(await text(request), response)
  })
  await once(server.listen(9100, "127.0.0.1"), "listening")
}
