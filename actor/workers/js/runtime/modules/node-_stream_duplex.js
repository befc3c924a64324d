// node:_stream_duplex, an old name of stream.Duplex.
import { Duplex } from "./node-stream.js"

export const { from, fromWeb, toWeb } = Duplex
export { Duplex }
export default Duplex
