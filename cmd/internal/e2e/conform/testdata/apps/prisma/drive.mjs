import { get, step } from "../harness.mjs"

for (const path of ["/a", "/b", "/a", "/"]) await step(path, () => get(path))
