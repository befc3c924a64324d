// What only a check loads: see offline.go.
import { host } from "./host.js"

/**
 * Reports the first read of each secret from each holder.
 * @param {string[][]} secrets
 * @param {...Record<string, any>} holders
 */
export function watchSecrets(secrets, ...holders) {
  for (const holder of holders) {
    for (const [name, text] of secrets) {
      if (!Object.hasOwn(holder, name)) continue
      /** @param {unknown} value */
      const set = (value) => Reflect.defineProperty(holder, name, { value, writable: true })
      const get = () => {
        host.noteSecret(name)
        set(text)
        return text
      }
      Object.defineProperty(holder, name, { get, set })
    }
  }
}
