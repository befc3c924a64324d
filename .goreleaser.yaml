# The binaries and archives of a release. Run .ci/release/build: it sets the variables that this
# file reads, and adds the images, the npm packages and the checksums.
version: 2
project_name: ringfence

# Every build is a snapshot, so it needs no tag and cannot publish. The version is node.Version.
snapshot:
  version_template: "{{ .Env.VERSION }}"

builds:
  - main: ./cmd/ringfence
    targets: [linux_amd64, linux_arm64, darwin_amd64, darwin_arm64, windows_amd64]
    env: [CGO_ENABLED=0]
    flags: [-trimpath, -buildvcs=true]
    ldflags: [-s -w]
    mod_timestamp: "{{ .Env.COMMIT_TIMESTAMP }}"

archives:
  - name_template: "ringfence_{{ .Version }}_{{ .Os }}_{{ .Arch }}"
    format_overrides: [{goos: windows, formats: [zip]}]
    # Fixed owners, modes and times make the archives reproducible.
    builds_info: {owner: root, group: root, mode: 0755}
    files:
      - src: LICENSE
        info: &text {owner: root, group: root, mode: 0644, mtime: "{{ .Env.COMMIT_DATE }}"}
      - src: .cache/release/THIRD_PARTY_NOTICES
        strip_parent: true
        info: *text
      - src: .cache/release/llms-full.txt
        strip_parent: true
        info: *text

checksum: {disable: true}
changelog: {disable: true}
release: {disable: true}
