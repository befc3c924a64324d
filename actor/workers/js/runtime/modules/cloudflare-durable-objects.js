// cloudflare:durable-objects.

/**
 * Marks methods that may run twice. That only permits a retry, and Ringfence makes none.
 * @param {unknown[]} methods
 */
export function retryable(...methods) {
  if (methods.some((method) => typeof method !== "function")) {
    throw new TypeError("retryable() accepts only functions.")
  }
}

/** Libraries test whether it is there. */
export const onHibernate = undefined
