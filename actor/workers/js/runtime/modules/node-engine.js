// The modules about the engine. As in workerd, they show nothing of it, and run no code.
import { console } from "../console.js"
import { refusedFunction } from "./refused.js"

/** @param {string} names */
const zeros = (names) => Object.fromEntries(names.split(" ").map((name) => [name, 0]))

export const v8 = {
  cachedDataVersionTag: () => 0,
  getHeapCodeStatistics: () => zeros("code_and_metadata_size bytecode_and_metadata_size " +
    "external_script_source_size cpu_profiler_metadata_size"),
  getHeapSpaceStatistics: () => [],
  getHeapStatistics: () => zeros("total_heap_size total_heap_size_executable total_physical_size " +
    "total_available_size used_heap_size heap_size_limit malloced_memory peak_malloced_memory " +
    "does_zap_garbage number_of_native_contexts number_of_detached_contexts " +
    "total_global_handles_size used_global_handles_size external_memory total_allocated_bytes"),
  startupSnapshot: {
    isBuildingSnapshot: () => false,
    addDeserializeCallback: refusedFunction("v8.startupSnapshot.addDeserializeCallback"),
    addSerializeCallback: refusedFunction("v8.startupSnapshot.addSerializeCallback"),
  },
}

/** Libraries construct scripts while they load, and may never run them. */
class Script {}

for (const name of ["createCachedData", "runInContext", "runInNewContext", "runInThisContext"]) {
  Object.assign(Script.prototype, { [name]: refusedFunction(`vm.Script.${name}`) })
}

const contexts = new WeakSet()

export const vm = {
  Script,
  constants: {
    DONT_CONTEXTIFY: Symbol("vm_context_no_contextify"),
    USE_MAIN_CONTEXT_DEFAULT_LOADER: Symbol("vm_dynamic_import_main_context_default"),
  },
  createContext(/** @type {unknown} */ given) {
    const context = typeof given === "object" && given !== null ? given : {}
    contexts.add(context)
    return context
  },
  createScript: () => new Script(),
  isContext: (/** @type {object} */ value) => contexts.has(value),
}

export const inspector = { close() {}, console, url: () => undefined }
export const inspector_promises = { ...inspector }

export const sea = { isSea: () => false }
