// node:_stream_writable, an old name of stream.Writable.
import { Writable } from "./node-stream.js"

export const { fromWeb, toWeb, WritableState } = Writable
export { Writable }
export default Writable
