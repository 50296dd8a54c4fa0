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
