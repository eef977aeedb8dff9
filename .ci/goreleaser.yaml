# The binaries and archives of a release. .ci/release prepares the other files, and sets VERSION and the flags of Go.
version: 2
project_name: fathom
dist: bin/release-work/dist
snapshot:
  version_template: "{{ .Env.VERSION }}"
builds:
  - main: ./cmd/fathom
    goos: [linux, darwin]
    goarch: [amd64, arm64]
    ldflags: [-s -w]
    mod_timestamp: "{{ .CommitTimestamp }}"
archives:
  - wrap_in_directory: true
    builds_info: {owner: root, group: root, mode: 0755}
    files:
      - {src: LICENSE, info: &info {owner: root, group: root, mode: 0644, mtime: "{{ .CommitDate }}"}}
      - {src: README.md, info: *info}
      - {src: bin/release-work/THIRD_PARTY_LICENSES, strip_parent: true, info: *info}
      - {src: bin/release-work/completions/*, dst: completions, info: *info}
checksum: {disable: true}
changelog: {disable: true}
release: {disable: true}
