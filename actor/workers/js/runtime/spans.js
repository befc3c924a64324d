// Custom spans. They run their work and record nothing, as in workerd for a request that is not
// sampled.

class Span {
  get isTraced() { return false }

  addLink() { return this }
  addLinks() { return this }
  setAttribute() { return this }
  setAttributes() { return this }
  setStatus() { return this }
  updateName() { return this }
  recordException() {}
  end() {}
  spanContext() { return { traceId: "0".repeat(32), spanId: "0".repeat(16), traceFlags: 0 } }
}

/** @param {string} _name @param {Function} callback @param {unknown[]} args */
const enterSpan = (_name, callback, ...args) => callback(new Span(), ...args)

export const tracing = {
  Span,
  enterSpan,
  startActiveSpan: enterSpan,
  startSpan: () => new Span(),
  getActiveSpan: () => new Span(),

  /** @param {Span} _span @param {Function} callback @param {unknown[]} args */
  withActiveSpan: (_span, callback, ...args) => callback(...args),
}
