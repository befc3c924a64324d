# `workerd test workerd.capnp` prints workerd's limits.
using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (services = [(name = "sizes", worker = (
  compatibilityDate = "2026-06-01",
  modules = [
    (name = "workerd.js", esModule = embed "workerd.js"),
    (name = "probes.js", esModule = embed "probes.js"),
  ],
))]);
