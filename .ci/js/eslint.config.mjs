// The rules for the JavaScript files that check.sh lints. It also installs what this file loads.
import { createRequire } from "node:module"

const load = createRequire(new URL("../../.cache/js/", import.meta.url))
const globals = load("globals")

const ofWorkers = Object.fromEntries(["FixedLengthStream", "IdentityTransformStream",
  "WebSocketPair", "WebSocketRequestResponsePair"].map(name => [name, "readonly"]))

export default [
  load("@eslint/js").configs.recommended,
  {
    languageOptions: { globals: globals.browser },
    rules: {
      "eqeqeq": ["error", "smart"],
      "max-len": ["error", { code: 100 }],
      "no-var": "error",
      "prefer-const": ["error", { destructuring: "all" }],
    },
  },
  { files: ["**/*.mjs", "**/*.cjs", "**/testdata/**"], languageOptions: { globals: globals.node } },
  {
    files: ["**/*.jsx"],
    languageOptions: { parserOptions: { ecmaFeatures: { jsx: true } } },
    // ESLint does not see that a tag uses a component.
    rules: { "no-unused-vars": ["error", { varsIgnorePattern: "^[A-Z]" }] },
  },
  { files: ["**/e2e/conform/**", "**/workers-*/**"], languageOptions: { globals: ofWorkers } },
]
