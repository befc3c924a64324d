// The binding of a workflow: see actor/workers/workflow. This module loads at its first use.
import { host, unsupported, warnOnce } from "./host.js"
import { Store } from "./store.js"
import { setTimeout } from "./timers.js"
import { pack, unpack } from "./values.js"
import { expose, isObject } from "./webidl.js"
import { DURATION, findUnknown, makeError, readDuration } from "./workflow-errors.js"

const MAX_BATCH = 100, MAX_VALUE = 1 << 20, MAX_TYPE = 256
const ID = /^\w[\w-]{0,99}$/, RESERVED_ID = /^(batch|terminate|terminateAll|cf_[\da-f]{64})$/

/** How long terminate waits for rollbacks, which go on afterwards. */
const ROLLBACK_TIME = 30_000

/** @param {string} problem */
const refuseBody = (problem) => new Error(`(body) ${problem}`)

/** @param {string} method @param {any} options @param {string[]} known */
function checkOptions(method, options, known) {
  if (!isObject(options)) throw refuseBody(`The options of ${method} must be an object`)
  const unknown = findUnknown(options, known)
  if (unknown !== undefined) throw unsupported(`The option ${unknown} of a workflow's ${method}`)
}

/** @param {unknown} value @param {string} what */
function encodeValue(value, what) {
  let encoded
  try {
    encoded = host.encodeMessage(pack(value))
  } catch (cause) {
    throw Object.assign(refuseBody(`Provided ${what} are not serializable`), { cause })
  }
  if (encoded.byteLength > MAX_VALUE) {
    throw refuseBody(`Provided ${what} exceed 1 MiB; store them in R2, and pass the key`)
  }
  return new Uint8Array(encoded)
}

/** @param {unknown} duration */
function readRetention(duration) {
  if (duration === undefined) return 0
  const ms = readDuration(duration)
  if (ms === undefined) throw refuseBody(`A retention must be ${DURATION}`)
  return Math.max(ms, 1)
}

/** Checks the options of create, and returns the ID with the argument. @param {any} options */
function readCreation(options) {
  checkOptions("create", options, ["id", "params", "retention", "locationHint"])
  const { id = crypto.randomUUID(), params, retention = {} } = options
  if (typeof id !== "string") throw refuseBody("The ID of an instance must be a string")
  if (!ID.test(id)) {
    throw new Error("(instance.invalid_id) Instance has invalid id: want 1 to 100 letters, " +
      "digits, underscores and hyphens, with no hyphen first")
  }
  if (RESERVED_ID.test(id)) {
    throw new Error(`(instance.invalid_id) Instance has invalid id: ${id} is reserved`)
  }
  checkOptions("retention", retention, ["successRetention", "errorRetention"])
  if (options.locationHint !== undefined) {
    warnOnce("The locationHint of a workflow's instance has no effect in Ringfence")
  }
  return { id, creation: { params: encodeValue(params ?? {}, "instance parameters"),
    success_retention: readRetention(retention.successRetention),
    error_retention: readRetention(retention.errorRetention) } }
}

/** @param {any} from */
function readRestartPoint(from) {
  checkOptions("restart", from, ["name", "count", "type"])
  const { name, count = 1, type = "do" } = from
  const kind = new Map([["do", "step"], ["sleep", "sleep"], ["waitForEvent", "wait"]]).get(type)
  if (typeof name !== "string" || !Number.isInteger(count) || count < 1 || !kind) {
    throw refuseBody("from needs a name; its count begins at 1, and its type is do, sleep or " +
      "waitForEvent")
  }
  return { name, count, kind }
}

/**
 * Returns an output as JSON has it, as Wrangler does. One that JSON refuses stays as it is.
 * @param {any} encoded
 */
function decodeOutput(encoded) {
  const output = unpack(host.decodeMessage(encoded))
  try {
    return JSON.parse(JSON.stringify(output) ?? "null")
  } catch {
    return output
  }
}

class WorkflowInstance {
  #store

  /** @param {Store} store */
  constructor(store) {
    this.#store = store
    this.id = store.key
  }

  async status() {
    const { status, result } = await this.#store.read("Status", true)
    return { status,
      output: result?.value ? decodeOutput(result.value) : null,
      error: result?.name ? { name: result.name, message: result.message } : undefined }
  }

  /** @param {any} event */
  async sendEvent(event) {
    checkOptions("sendEvent", event, ["type", "payload"])
    const { type, payload } = event
    if (typeof type !== "string" || type === "" || type.length > MAX_TYPE) {
      throw refuseBody(`An event needs a type of 1 to ${MAX_TYPE} characters`)
    }
    await this.#store.write("Send", { type, payload: encodeValue(payload, "event data") })
  }

  async pause() {
    await this.#store.write("Control", { action: "pause" })
  }

  async resume() {
    await this.#store.write("Control", { action: "resume" })
  }

  /** @param {any} [options] */
  async terminate(options) {
    checkOptions("terminate", options ??= {}, ["rollback"])
    const rollback = options.rollback === true
    await this.#store.write("Control", { action: "terminate", rollback })
    for (let waited = 0, pause = 5; rollback && waited < ROLLBACK_TIME; waited += pause) {
      if ((await this.#store.read("Status", false)).status !== "rollingBack") return
      await new Promise((resolve) => setTimeout(resolve, pause = Math.min(2 * pause, 500)))
    }
  }

  /** @param {any} [options] */
  async restart(options) {
    checkOptions("restart", options ??= {}, ["from"])
    const from = options.from === undefined ? undefined : readRestartPoint(options.from)
    await this.#store.write("Control", { action: "restart", from })
  }

  async subscribe() {
    throw unsupported("A workflow instance's subscribe", "poll status")
  }

  async delete() {
    throw unsupported("A workflow instance's delete", "terminate it, and it expires")
  }
}

class Workflow {
  #cls

  /** @param {string} cls */
  constructor(cls) {
    this.#cls = cls
  }

  /** @param {any} [options] */
  async create(options) {
    return this.#create(readCreation(options ?? {}))
  }

  /** Leaves out the IDs that exist, so a batch can be repeated. @param {any} batch */
  async createBatch(batch) {
    if (!Array.isArray(batch)) {
      throw unsupported("A workflow's createBatch without an array", "pass a list of options")
    }
    if (batch.length === 0 || batch.length > MAX_BATCH) {
      throw refuseBody(`Batch size exceeds maximum allowed: want 1 to ${MAX_BATCH} instances`)
    }
    const unique = new Map()
    for (const read of batch.map(readCreation)) if (!unique.has(read.id)) unique.set(read.id, read)
    const results = await Promise.allSettled([...unique.values()].map((read) => this.#create(read)))
    return results.flatMap((result) => {
      if (result.status === "fulfilled") return [result.value]
      if (result.reason?.code === "instance.already_exists") return []
      throw result.reason
    })
  }

  /** @param {any} id */
  async get(id) {
    const store = new Store(this.#cls, id)
    try {
      if (typeof id === "string" && ID.test(id)) {
        await store.read("Status", false)
        return new WorkflowInstance(store)
      }
    } catch (error) {
      if (/** @type {any} */ (error)?.code !== "instance.not_found") throw error
    }
    throw makeError("Error", "instance.not_found")
  }

  async deleteBatch() {
    throw unsupported("A workflow's deleteBatch", "terminate the instances, and they expire")
  }

  /** @param {ReturnType<typeof readCreation>} read */
  async #create({ id, creation }) {
    const store = new Store(this.#cls, id)
    await store.write("Create", creation)
    return new WorkflowInstance(store)
  }
}
expose(Workflow, WorkflowInstance)

/** @param {Store} store has the workflow's class */
export const bind = (store) => new Workflow(store.cls)
