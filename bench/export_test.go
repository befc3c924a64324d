package bench

// OwnCPU is ownCPU for the benchmarks, which import package suite.
var OwnCPU = ownCPU
