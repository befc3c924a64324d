// Runs the programs in an object.
import { DurableObject } from "cloudflare:workers"
import { current, runProgram } from "./scenes.js"

addEventListener("error", (event) => {
  event.preventDefault()
  current.log("uncaught", event.error)
})
addEventListener("unhandledrejection", (event) => event.preventDefault())

export class Programs extends DurableObject {
  async run(seed) {
    return JSON.stringify(await runProgram(seed, (f) => setTimeout(f)))
  }
}
