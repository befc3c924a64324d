import { Client } from "@modelcontextprotocol/sdk/client/index.js"
import { ElicitRequestSchema } from "@modelcontextprotocol/sdk/types.js"

/** The SDK's client, for a user who agrees to everything. */
export class ToolClient extends Client {
  constructor() {
    super({ name: "driver", version: "1" }, { capabilities: { elicitation: {} } })
    this.setRequestHandler(ElicitRequestSchema,
      () => ({ action: "accept", content: { yes: true } }))
  }

  /**
   * Calls a tool, and returns its text.
   * @param {string} name
   * @param {Record<string, unknown>} input
   * @param {object} [options]
   * @returns {Promise<string>}
   */
  async use(name, input, options) {
    const { content } = await this.callTool({ name, arguments: input }, undefined, options)
    return content[0].text
  }
}
