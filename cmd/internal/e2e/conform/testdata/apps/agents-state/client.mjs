import { AgentClient } from "agents/client"
import { patience } from "../harness.mjs"

/**
 * Returns the SDK's client, and what it has been told so far.
 * @param {string} host
 * @param {string} name
 */
export function openTally(host, name) {
  /** @type {{ state?: { n: number, notes: string[] }, refusal?: string, closes: number[] }} */
  const seen = { closes: [] }
  const client = new AgentClient({
    protocol: "ws",
    host,
    name,
    agent: "Tally",
    connectionTimeout: patience,
    onStateUpdate: state => seen.state = state,
    onStateUpdateError: error => seen.refusal = error,
  })
  client.addEventListener("close", event => seen.closes.push(event.code))
  return Object.assign(client, { seen })
}
