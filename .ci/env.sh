# Makes the programs that .ci/install has installed available to the tests. Source this file.
# shellcheck shell=bash
TEST_TOOLS=${XDG_CACHE_HOME:-$HOME/.cache}/holdfast-test-tools
export PATH=$PATH:$TEST_TOOLS/bin:$TEST_TOOLS/kubernetes/bin
export OPENAPI_GENERATOR=$TEST_TOOLS/openapi-generator-cli-7.27.0.jar
export PYTHON=${PYTHON:-$TEST_TOOLS/python/bin/python}
