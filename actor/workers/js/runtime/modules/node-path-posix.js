// node:path/posix.
export * from "./node-path.js"
export { default } from "./node-path.js"
