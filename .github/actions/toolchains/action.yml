name: Toolchains
description: Adds what .ci/install expects to a Debian 12 container with Node.

runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      with:
        go-version: "1.27"
        cache: false
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: 25
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
    - uses: ./.github/actions/maven
    # Debian's Python and GCC are too old.
    - shell: bash
      run: |
        micromamba create --yes --prefix /opt/tools --override-channels --channel conda-forge "python=$(<.python-version)" gcc=16
        echo /opt/tools/bin >>"$GITHUB_PATH"
    # The checkout belongs to the runner's user.
    - shell: bash
      run: |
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
