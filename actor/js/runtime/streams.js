// The Streams Standard, without BYOB readers. The states of streams are in streams-source.js and
// streams-sink.js; the classes that users see wrap them.
//
// These files use then, never await: only then carries the frame of an AsyncLocalStorage.
export { ByteLengthQueuingStrategy, CountQueuingStrategy } from "./streams-strategy.js"
export {
  ReadableByteStreamController, ReadableStreamBYOBRequest, ReadableStreamDefaultController,
} from "./streams-controller.js"
export { ReadableStream, ReadableStreamDefaultReader, isDisturbed } from "./streams-readable.js"
export {
  WritableStream, WritableStreamDefaultController, WritableStreamDefaultWriter,
} from "./streams-writable.js"
export { TransformStream, TransformStreamDefaultController } from "./streams-transform.js"
export { TextDecoderStream, TextEncoderStream } from "./streams-text.js"
export { FixedLengthStream, IdentityTransformStream } from "./streams-identity.js"
