# The Debian package. make dist prepares the files and sets the variables.
name: veche
arch: ${ARCH}
version: ${VERSION}
section: database
priority: optional
maintainer: The Veche authors <veche@localhost>
description: |-
  Replicated key-value store with the API of etcd
  Veche elects a leader among its servers with the Raft algorithm, and serves
  keys, watches, leases, locks and elections to etcd v3 clients.
license: Apache-2.0
depends: [passwd]
contents:
  - src: bin/package/veche
    dst: /usr/bin/veche
    file_info: {mode: 0755}
  # Outside the PATH, so that an installed etcd stays in place.
  - src: ../../bin/veche
    dst: /usr/lib/veche/etcd
    type: symlink
  - src: bin/veche.service
    dst: /usr/lib/systemd/system/veche.service
    file_info: {mode: 0644}
  - src: deploy/systemd/veche.yaml
    dst: /etc/veche/veche.yaml
    type: config|noreplace
    file_info: {mode: 0644}
  - src: bin/package/completions/veche.bash
    dst: /usr/share/bash-completion/completions/veche
    file_info: {mode: 0644}
  - src: bin/package/completions/veche.zsh
    dst: /usr/share/zsh/vendor-completions/_veche
    file_info: {mode: 0644}
  - src: bin/package/completions/veche.fish
    dst: /usr/share/fish/vendor_completions.d/veche.fish
    file_info: {mode: 0644}
  - src: LICENSE
    dst: /usr/share/doc/veche/copyright
    file_info: {mode: 0644}
  - src: bin/package/doc
    dst: /usr/share/doc/veche
    type: tree
scripts:
  postinstall: deploy/deb/postinst
  preremove: deploy/deb/prerm
  postremove: deploy/deb/postrm
