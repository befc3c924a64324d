;; The text of tiny.wasm.
(module
  (import "host" "map" (func $map (param i32) (result i32)))
  (func (export "add") (param i32 i32) (result i32) (i32.add (local.get 0) (local.get 1)))
  (func (export "divide") (param i32 i32) (result i32) (i32.div_s (local.get 0) (local.get 1)))
  (func (export "mapByte") (param i32) (result i32) (call $map (i32.load8_u (local.get 0))))
  (memory (export "memory") 1 2))
