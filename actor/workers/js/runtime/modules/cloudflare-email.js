export class EmailMessage {
  /** @param {string} from @param {string} to @param {string | ReadableStream} raw */
  constructor(from, to, raw) {
    this.from = from
    this.to = to
    this.raw = typeof raw === "string" ? new Blob([raw]).stream() : raw
    // Only a plain object can travel in RPC, as a reply from an object to the handler must.
    if (new.target === EmailMessage) return { ...this }
  }
}
