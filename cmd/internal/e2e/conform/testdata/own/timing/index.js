import { tracing } from "cloudflare:workers"
import hooks from "node:perf_hooks"
import { run } from "../cases.js"

const names = entries => entries.map(entry => entry.name)
const measure = (...args) => performance.measure("work", ...args).toJSON()

function fail() {
  throw new RangeError("broken")
}

const marks = {
  mark: () => performance.mark("a", { startTime: 10, detail: { rows: 1 } }).toJSON(),
  "no detail": () => performance.mark("b", { startTime: 25 }).detail,
  "between marks": () => measure("a", "b"),
  backwards: () => measure("b", "a"),
  "an unknown mark": () => measure("unknown", "b"),
  "start and end": () => measure({ start: 1, end: 4, detail: { rows: 2 } }),
  "start and duration": () => measure({ start: 1, duration: 2 }),
  "marks in options": () => measure({ start: "a", end: "b" }),
  "until now": () => [measure().startTime, measure("a").duration > 1e12],
  "by name": () => [performance.getEntriesByName("work")[0].duration,
    names(performance.getEntriesByName("a", "mark")), performance.getEntriesByName("a", "measure")],
  "by type": () => names(performance.getEntriesByType("mark")),
  clearMeasures: () => [performance.clearMeasures(), names(performance.getEntries())],
  "a repeated mark": () => performance.mark("a", { startTime: 20 }) && measure("a", "b").duration,
  clearMarks: () => [performance.clearMarks("a"), names(performance.getEntries())],
  "a constructed mark": () => [new PerformanceMark("c", { startTime: 1 }).toJSON(),
    performance.getEntriesByName("c")],
  classes: () => [performance instanceof Performance, performance instanceof EventTarget,
    performance.mark("d") instanceof PerformanceEntry,
    performance.measure("e") instanceof PerformanceMeasure],
  perf_hooks: () => [hooks.performance === performance, hooks.PerformanceMark === PerformanceMark],
  "fixed answers": () => [performance.toJSON(), performance.eventLoopUtilization(),
    performance.setResourceTimingBufferSize(1), performance.clearResourceTimings()],
}

const spans = {
  result: () => tracing.enterSpan("a", (_, x, y) => x + y, 1, 2),
  promise: () => tracing.enterSpan("a", () => scheduler.wait(1).then(() => 3)),
  throws: () => tracing.enterSpan("a", fail),
  rejects: () => tracing.enterSpan("a", () => scheduler.wait(1).then(fail)),
  nested: ctx => ctx.tracing.enterSpan("a", () => tracing.enterSpan("b", () => 4)),
  startActiveSpan: () => tracing.startActiveSpan("a", (span, x) => [span.end(), x], 5),
  getActiveSpan: () => [typeof tracing.getActiveSpan().isTraced,
    tracing.enterSpan("a", () => tracing.getActiveSpan() instanceof tracing.Span)],
  withActiveSpan: () => tracing.withActiveSpan(tracing.startSpan("a"), (...args) => args, 7),
  spanContext: () => Object.keys(tracing.startSpan("a").spanContext()),
  chains: () => tracing.enterSpan("a", span => [span.updateName("b"), span.addLinks([]),
    span.setStatus({ code: "ok" }), span.recordException("c")].map(result => result === span)),
  startSpan() {
    const span = tracing.startSpan("a")
    return [span.setAttribute("a", 1) === span, span.setAttributes({ b: 2 }) === span,
      span.end(), span.isTraced]
  },
}

export default {
  fetch: (request, _, ctx) => run({ marks, spans }[new URL(request.url).pathname.slice(1)], ctx),
}
