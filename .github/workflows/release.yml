# Publishes a release; see CONTRIBUTING.md. Only the first job runs the compiler, and it can write nothing.
name: release

on:
  workflow_dispatch:
    inputs:
      version:
        description: The tag, such as v0.1.0 or v0.2.0-rc.1. The same one again completes a release that has failed.
        required: true
        type: string

permissions: {}

concurrency:
  group: release

env:
  VERSION: ${{ inputs.version }}

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
    outputs:
      # A repeated job needs another name, since the site's artifact cannot be replaced.
      site: ${{ steps.site.outcome == 'success' && format('site-{0}', github.run_attempt) || '' }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # with the tags
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          cache: false
      - uses: mamba-org/setup-micromamba@f457c30a868e4760d3a6fcea5f25dc655b8edf39 # v3, for mdBook
        with:
          init-shell: none
          post-cleanup: none
      - name: Allow user namespaces, which buildah needs
        run: sudo sysctl -e -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: make publish-files VERSION="$VERSION"
        env:
          PYPI: ${{ vars.PYPI }}
          HEX: ${{ vars.HEX }}
      - uses: actions/upload-artifact@v7
        with:
          name: publish
          path: |
            bin/publish
            !bin/publish/site
          compression-level: 0
          retention-days: 7
          if-no-files-found: error
          overwrite: true
      - uses: actions/upload-pages-artifact@v5
        id: site
        if: hashFiles('bin/publish/site/index.html') != ''
        with:
          name: site-${{ github.run_attempt }}
          path: bin/publish/site
          retention-days: 7

  release:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write # the tag and the release
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/download-artifact@v8
        with: {name: publish, path: bin/publish}
      - run: make publish-release VERSION="$VERSION"
        env:
          GH_TOKEN: ${{ github.token }}

  image:
    needs: release
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with: {name: publish, path: bin/publish}
      - run: make publish-image VERSION="$VERSION"
        env:
          REGISTRY_TOKEN: ${{ github.token }}

  site:
    needs: [build, release]
    if: needs.build.outputs.site != ''
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      pages: write
      id-token: write # proves to Pages which workflow deploys
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - uses: actions/deploy-pages@v5
        id: deploy
        with:
          artifact_name: ${{ needs.build.outputs.site }}

  pypi:
    needs: release
    if: vars.PYPI == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      id-token: write # PyPI trusts this workflow, so there is no password
    environment: pypi
    steps:
      - uses: actions/download-artifact@v8
        with: {name: publish, path: bin/publish}
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          packages-dir: bin/publish/wheels
          skip-existing: true

  hex:
    needs: release
    if: vars.HEX == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
    environment: hex
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with: {name: publish, path: bin/publish}
      - run: make publish-hex VERSION="$VERSION"
        env:
          HEX_API_KEY: ${{ secrets.HEX_API_KEY }}
