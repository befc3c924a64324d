export default { outputFileTracingRoot: import.meta.dirname } // whatever lies above
