version: 2
updates:
  # .ci/compat stays as it is: it has the programs of the last release.
  - package-ecosystem: gomod
    directories: [/, /.ci/deploy, /.ci/release, /bench/peers]
    schedule: {interval: weekly}
    groups:
      modules:
        patterns: ["*"]
  - package-ecosystem: github-actions
    directory: /
    schedule: {interval: weekly}
