// node:stream/promises.
import { promises } from "./node-stream.js"

export const { finished, pipeline } = promises
export default promises
