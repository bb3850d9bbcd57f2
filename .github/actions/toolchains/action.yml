name: Toolchains
description: Adds what .ci/install expects to a Debian 12 container with Node.

runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      with:
        go-version: "1.26"
        cache: false
    - uses: actions/setup-java@v5
      id: newest-java
      with:
        distribution: temurin
        java-version: 25
    # The packages are built with the oldest supported Java, which is set up last to become the default.
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: 17
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
    # The tests with virtual threads search /usr/lib/jvm, and the checkout belongs to the runner's user.
    - shell: bash
      run: |
        mkdir -p /usr/lib/jvm
        ln -s "${{ steps.newest-java.outputs.path }}" /usr/lib/jvm/temurin-25-jdk
        git config --system --add safe.directory "$GITHUB_WORKSPACE"
        git config --system --add safe.directory "$GITHUB_WORKSPACE/.git"
    # The kubelet needs controllers, which a cgroup v2 group can pass to its children only while it has no processes.
    - shell: bash
      run: |
        cd /sys/fs/cgroup
        [ -e cgroup.controllers ] || exit 0
        mkdir -p job
        mapfile -t pids <cgroup.procs
        for pid in "${pids[@]}"; do echo "$pid" >job/cgroup.procs || true; done
        for name in $(<cgroup.controllers); do echo "+$name" >cgroup.subtree_control; done
