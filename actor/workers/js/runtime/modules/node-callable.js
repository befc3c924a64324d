/**
 * Lets a class be called without new, as those of Node can be.
 * @template {new (...args: any[]) => any} T
 * @param {T} type
 * @returns {T}
 */
export const makeCallable = (type) => new Proxy(type, { apply: (_, __, args) => new type(...args) })
