// The members that callers may reach in a value. Otherwise they could read private state.
import { refuseMissing } from "./call.js"
import { RpcPromise, RpcProperty, RpcStub, RpcTarget, ServiceStub } from "./rpc-classes.js"

const { getPrototypeOf, hasOwn, prototype: plain } = Object

/** @param {string} name */
export const describeMissing = (name) =>
  `The RPC receiver does not implement the method "${name}".`

/** Reports whether a value stands for something in another instance. @param {any} value */
const isStub = (value) => value instanceof RpcStub || value instanceof ServiceStub

/** Reports whether callers may read any member of a value. @param {any} value */
const hasMembers = (value) => typeof value === "function" && !isPending(value) ||
  value instanceof RpcTarget || typeof value === "object" && value !== null &&
  (getPrototypeOf(value) === plain || Array.isArray(value))

/** @param {any} value */
const isPending = (value) => value instanceof RpcPromise || value instanceof RpcProperty

/**
 * An RpcTarget shows what its class declares, and any other value what it has itself. Both also
 * show what a Proxy supplies.
 * @param {any} value @param {string} name
 */
function isPublic(value, name) {
  const isSupplied = () => value[name] !== undefined
  if (value instanceof RpcTarget) {
    return !hasOwn(value, name) && !(name in plain) && (name in value || isSupplied())
  }
  return hasOwn(value, name) || !(name in getPrototypeOf(value)) && isSupplied()
}

/**
 * Reads the member at a path, or calls it with args.
 * @param {any} root @param {string[]} path @param {any[] | undefined} args
 * @param {number} [checked] how many names at the start are known to be public
 */
export function followPath(root, path, args, checked = 0) {
  let holder, member = root, remote = false
  for (const [i, name] of path.entries()) {
    if (i >= checked) {
      remote ||= isStub(member) // its own instance checks the rest
      if (!remote && !hasMembers(member)) throw refuseMissing(describeMissing(path[i - 1] ?? name))
      if (remote ? name in plain : !isPublic(member, name)) {
        throw refuseMissing(describeMissing(name))
      }
    }
    holder = member
    member = holder[name]
  }
  if (args === undefined) return member
  if (typeof member !== "function") throw new TypeError(`"${path.join(".")}" is not a function.`)
  return Reflect.apply(member, holder, args)
}
