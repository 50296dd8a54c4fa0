name: CI

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  part:
    name: ${{ matrix.part }}
    strategy:
      fail-fast: false
      matrix:
        part: [packages, integration, features, rest, verify]
    runs-on: ubuntu-24.04
    # With empty caches, compiling the servers takes longer than the tests.
    timeout-minutes: 120
    container:
      # .ci/run installs Chromium and shellcheck from Debian.
      image: golang:1.27.5-bookworm
      # Tests make network namespaces and mounts.
      options: --init --privileged
    env:
      KROP_CACHE: /cache/krop
    steps:
    - uses: actions/checkout@v5
      with:
        fetch-depth: 0 # test/upgrade builds older commits
        persist-credentials: false
    - name: Trust the checkout, which the runner's user owns
      run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
    - uses: actions/setup-node@v5
      with:
        node-version: 26
    - name: Keep the compiled servers
      uses: actions/cache@v4
      with:
        path: /cache/krop
        key: servers-${{ matrix.part }}-${{ hashFiles('go.work', 'hack/kcp/**', 'hack/kube/**', 'hack/functions/**', 'hack/operators/**', 'hack/registry/**') }}
    - run: .ci/run ${{ matrix.part }}

  # This job has never run: the machines on which krop is developed can't download kcp's releases.
  released-kcp:
    name: kcp ${{ matrix.kcp }}
    strategy:
      fail-fast: false
      matrix:
        kcp: [0.33.7]
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: golang:1.27.5-bookworm
      options: --init --privileged
    env:
      KROP_CACHE: /cache/krop
      KROP_KCP_BINARIES: /opt/kcp/bin
      VERSION: ${{ matrix.kcp }}
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
    - name: Trust the checkout, which the runner's user owns
      run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
    - uses: actions/setup-node@v5
      with:
        node-version: 26
    - name: Download kcp's servers, and compare their checksums
      shell: bash
      run: |
        mkdir -p /opt/kcp && cd /opt/kcp
        release=https://github.com/kcp-dev/kcp/releases/download/v$VERSION
        curl --fail --location --remote-name-all "$release/kcp_${VERSION}"_{checksums.txt,linux_amd64.tar.gz} \
          "$release"/{kcp-front-proxy,virtual-workspaces}"_${VERSION}_linux_amd64.tar.gz"
        sha256sum --check --ignore-missing "kcp_${VERSION}_checksums.txt"
        for archive in *.tar.gz; do tar xzf "$archive" bin; done
    - run: make demo
    # test/upgrade runs earlier releases of krop, which need kcp v0.32.
    - run: make test-e2e E2E_PART=integration
    - run: make test-e2e E2E_PART=features
    - run: make test-e2e PACKAGES="./test/setup ./test/shards ./test/connections"
