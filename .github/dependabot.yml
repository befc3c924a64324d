version: 2
updates:
  # .ci/compat stays as it is: it is a program that was written against an earlier version.
  - package-ecosystem: gomod
    directories: [/, /.ci/apidiff, /.ci/deploy, /.ci/release, /bench/peers]
    schedule: {interval: weekly}
    groups:
      modules:
        patterns: ["*"]
  - package-ecosystem: github-actions
    directory: /
    schedule: {interval: weekly}
