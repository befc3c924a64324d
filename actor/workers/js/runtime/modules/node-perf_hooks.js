// node:perf_hooks.
import * as timing from "../performance.js"

const { eventLoopUtilization, timerify } = timing.performance

export const perf_hooks = {
  ...timing, eventLoopUtilization, timerify,
  constants: {
    NODE_PERFORMANCE_GC_MINOR: 1, NODE_PERFORMANCE_GC_MAJOR: 4, NODE_PERFORMANCE_GC_INCREMENTAL: 8,
    NODE_PERFORMANCE_GC_WEAKCB: 16,
  },
}
