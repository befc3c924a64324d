// The Streams Standard. The states of streams are in streams-source.js and streams-sink.js; the
// classes that users see wrap them.
import { ByteLengthQueuingStrategy, CountQueuingStrategy } from "./streams-strategy.js"
import {
  ReadableByteStreamController, ReadableStreamBYOBRequest, ReadableStreamDefaultController,
} from "./streams-controller.js"
import { ReadableStream, ReadableStreamDefaultReader, isDisturbed } from "./streams-readable.js"
import {
  WritableStream, WritableStreamDefaultController, WritableStreamDefaultWriter,
} from "./streams-writable.js"
import { TransformStream, TransformStreamDefaultController } from "./streams-transform.js"
import { TextDecoderStream, TextEncoderStream } from "./streams-text.js"
import { FixedLengthStream, IdentityTransformStream } from "./streams-identity.js"

export { ReadableStream, TransformStream, WritableStream, isDisturbed }

export const globals = {
  ByteLengthQueuingStrategy, CountQueuingStrategy,
  ReadableStream, ReadableStreamDefaultReader, ReadableStreamDefaultController,
  ReadableByteStreamController, ReadableStreamBYOBRequest,
  WritableStream, WritableStreamDefaultWriter, WritableStreamDefaultController,
  TransformStream, TransformStreamDefaultController,
  TextDecoderStream, TextEncoderStream, FixedLengthStream, IdentityTransformStream,
}
