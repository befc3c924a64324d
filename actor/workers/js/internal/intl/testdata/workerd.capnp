using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (services = [
  (name = "internet", network = (allow = [])),
  (name = "record", worker = (
    modules = [(name = "record.js", esModule = embed "record.js")],
    compatibilityDate = "2026-06-01",
  )),
]);
