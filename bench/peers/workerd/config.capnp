using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  services = [
    (name = "main", worker = .counters),
    (name = "data", disk = (path = "DATA", writable = true)),
  ],
  sockets = [(name = "http", address = "ADDRESS", http = (), service = "main")],
);

const counters :Workerd.Worker = (
  modules = [(name = "worker", esModule = embed "worker.js")],
  compatibilityDate = "2026-01-01",
  durableObjectNamespaces = [
    (className = "Counter", uniqueKey = "counters", enableSql = true),
    (className = "Row", uniqueKey = "rows", enableSql = true),
    (className = "Orders", uniqueKey = "orders", enableSql = true),
    (className = "Room", uniqueKey = "rooms", enableSql = true),
  ],
  durableObjectStorage = (localDisk = "data"),
  bindings = [
    (name = "counters", durableObjectNamespace = "Counter"),
    (name = "rows", durableObjectNamespace = "Row"),
    (name = "orders", durableObjectNamespace = "Orders"),
    (name = "rooms", durableObjectNamespace = "Room"),
  ],
);
