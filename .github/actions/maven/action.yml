name: Maven
description: Installs the Maven that the Java packages require. Those of Debian and of GitHub's runners are too old.

runs:
  using: composite
  steps:
    - shell: bash
      run: |
        mkdir "$RUNNER_TEMP/maven"
        curl -fsSL https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/3.10.3/apache-maven-3.10.3-bin.tar.gz |
          tar -xz -C "$RUNNER_TEMP/maven" --strip-components=1
        echo "$RUNNER_TEMP/maven/bin" >>"$GITHUB_PATH"
