// node:_stream_readable, an old name of stream.Readable.
import { Readable } from "./node-stream.js"

export const { from, fromWeb, ReadableState, toWeb, wrap } = Readable
export { Readable }
export default Readable
