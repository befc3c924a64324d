// node:sys, the old name of node:util.
export * from "./node-util.js"
export { default } from "./node-util.js"
