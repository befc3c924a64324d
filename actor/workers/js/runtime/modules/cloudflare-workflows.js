export { NonRetryableError } from "../workflow-errors.js"
