// The package's React hooks, without a browser.
import { useAgentChat } from "@cloudflare/ai-chat/react"
import { useAgent } from "agents/react"
import { createElement, Suspense } from "react"
import { create } from "react-test-renderer"
import { get, patience, until } from "../harness.mjs"

/** @typedef {{ role: string, parts: { text?: string }[] }} Message */

/** @param {Message | undefined} message */
export function readText(message) {
  return message?.parts.map(part => part.text ?? "").join("") ?? ""
}

/** A tab of a browser that shows a chat. */
export class Page {
  /** @type {number[]} the code of each close */
  closes = []
  /** @type {any} the newest value of useAgent */
  agent
  /** @type {any} the newest value of useAgentChat */
  chat

  /**
   * @param {string} host
   * @param {string} name
   */
  constructor(host, name) {
    this.url = `http://${host}/agents/chat/${name}`
    const onClose = (/** @type {CloseEvent} */ event) => this.closes.push(event.code)
    const View = () => {
      this.agent = useAgent(
        { protocol: "ws", host, agent: "Chat", name, connectionTimeout: patience, onClose })
      this.chat = useAgentChat({ agent: this.agent, experimental_throttle: 50 })
      return null
    }
    this.root = create(createElement(Suspense, null, createElement(View)))
  }

  /** The last message. */
  get text() { return readText(this.chat?.messages.at(-1)) }

  get isWaiting() { return ["submitted", "streaming"].includes(this.chat.status) }

  async connect() {
    await until(() => this.chat && this.agent.identified)
  }

  /** @returns {Promise<Message[]>} */
  async fetchHistory() {
    return (await get(`${this.url}/get-messages`))[1]
  }

  /** Waits until the page is at rest and shows the answer that the agent has stored. */
  async awaitAnswer() {
    await until(async () => {
      if (this.isWaiting) return false
      const stored = (await this.fetchHistory()).at(-1)
      return stored?.role === "assistant" && readText(stored) === this.text
    })
    return this.text
  }

  /**
   * @param {string} text
   * @param {object[]} [files]
   */
  async ask(text, files) {
    await this.chat.sendMessage({ text, files })
    return this.awaitAnswer()
  }

  close() { this.root.unmount() }
}
