# Functions for the checks with third-party clients. The caller sets $tools, the directory for installed programs.
# shellcheck shell=bash disable=SC2154

fail() {
    echo "${0##*/}: $*" >&2
    exit 1
}

# Installs a package from conda-forge, unless all its commands are on the PATH.
require() {
    local package=$1
    shift
    PATH=$tools/$package/bin:$PATH
    hash "$@" 2>/dev/null && return
    hash micromamba 2>/dev/null || fail "'$*' not found. Install $package, or micromamba so that this script can."
    micromamba create -q -y -p "$tools/$package" -c conda-forge "$package" >&2 ||
        fail "micromamba could not install $package from conda-forge. Install it and put '$*' on the PATH."
}

# Installs confluent-kafka for Python in $tools/confluent-kafka, with the libraries that its serializers need.
require_confluent_kafka() {
    [ -d "$tools/confluent-kafka/bin" ] ||
        micromamba create -q -y -p "$tools/confluent-kafka" -c conda-forge python-confluent-kafka=2.14.0 \
            python=3.13 attrs=26.1 authlib=1.6 cachetools=7.2 httpx=0.28 fastavro=1.12 jsonschema=4.26 orjson=3.12 \
            protobuf=7.34 googleapis-common-protos=1.75 >&2 ||
        fail "micromamba could not install confluent-kafka from conda-forge."
}

# Fails unless the text in the first argument contains all other arguments.
expect() {
    local text=$1 part
    shift
    for part in "$@"; do
        [[ $text == *"$part"* ]] || fail "expected '$part' in: $text"
    done
}
