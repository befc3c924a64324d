// node:assert/strict.
import assert from "./node-assert.js"

export default assert.strict

export const {
  AssertionError, CallTracker, deepEqual, deepStrictEqual, doesNotMatch, doesNotReject,
  doesNotThrow, equal, fail, ifError, match, notDeepEqual, notDeepStrictEqual, notEqual,
  notStrictEqual, ok, partialDeepStrictEqual, rejects, strict, strictEqual, throws,
} = assert.strict
