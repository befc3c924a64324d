using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (services = [
  (name = "disk", disk = (path = ".", writable = true)),
  (name = "test", worker = (
    modules = [(name = "worker.js", esModule = embed "worker.js")],
    compatibilityDate = "2026-12-01",
    durableObjectNamespaces = [(className = "Test", uniqueKey = "test", enableSql = true)],
    durableObjectStorage = (localDisk = "disk"),
    bindings = [
      (name = "Test", durableObjectNamespace = "Test"),
      (name = "METHOD", fromEnvironment = "METHOD"),
    ],
  )),
]);
