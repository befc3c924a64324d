using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  services = [
    (name = "main", worker = (
      modules = [(name = "worker", esModule = embed "worker.js"), MODULES],
      compatibilityDate = "2026-01-01",
      compatibilityFlags = ["nodejs_compat"],
      durableObjectNamespaces = [CLASSES],
      durableObjectStorage = (localDisk = "data"),
      bindings = [BINDINGS],
    )),
    (name = "data", disk = (path = "DATA", writable = true)),
  ],
  sockets = [(name = "http", address = "ADDRESS", http = (), service = "main")],
);
