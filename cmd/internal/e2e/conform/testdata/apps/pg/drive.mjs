import { get, step } from "../harness.mjs"

for (const path of ["/direct", "/hyperdrive", "/object"]) await step(path, () => get(path))
