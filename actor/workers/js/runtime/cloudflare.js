// The global Cloudflare.
import { flags } from "./flags.js"

export const Cloudflare = { compatibilityFlags: Object.freeze({ __proto__: null, ...flags }) }
