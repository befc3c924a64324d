import { WorkerEntrypoint } from "cloudflare:workers"
import { addMethods } from "../peer.js"

export class Desk extends addMethods(WorkerEntrypoint) {
  who() { return this.ctx.props }
  lend(props) { return this.ctx.exports.Desk({ props }) }
}

export default {}
