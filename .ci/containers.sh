# Functions that build the image and run it without a container daemon. The caller sets $work and $tools.
#
# Buildah provides the file system, the user and the environment of a container. These functions add a network
# namespace for each container, DNS, and published ports. Host N has the address 10.77.0.N, and the script is host 1.
# shellcheck shell=bash disable=SC2154,SC2034

buildah() {
    BUILDAH_ISOLATION=chroot command buildah --root "$cache/storage" --runroot "$work/run" --storage-driver overlay "$@"
}

# Runs a command, and shows its output only if it fails.
quietly() {
    "$@" >"$work/output" 2>&1 || fail "$* failed: $(tail -n 40 "$work/output")"
}

# Repeats a command until it succeeds.
await() {
    local deadline=$((SECONDS + 120))
    until "$@" >"$work/output" 2>&1; do
        [ "$SECONDS" -lt "$deadline" ] || fail "timed out after 2 minutes waiting for $*: $(cat "$work/output")"
        sleep 0.5
    done
}

# Runs function $1 in its own mount and PID namespaces, so that no mount or process outlives it. The other arguments
# are for unshare.
isolated() {
    unshare --mount-proc --pid --kill-child "${@:2}" \
        bash -euo pipefail -c "$(declare -p work tools cache && declare -f); $1" "$0"
}

# Installs the tools and creates the base image. Only this step needs the real network.
prepare_containers() {
    [ "$(id -u)" = 0 ] || fail "namespaces and buildah need root. Run this script with sudo."
    compgen -G 'deploy/distribution/target/millrace-*.tar.gz' >/dev/null ||
        fail "the distribution archive is missing. Run 'mvn -B -DskipTests package'."
    if ! type -P buildah debootstrap dnsmasq socat ip jq curl >/dev/null; then
        quietly apt-get update
        quietly apt-get install -y --no-install-recommends buildah debootstrap dnsmasq-base socat iproute2 jq curl
    fi
    require kafkacat kcat
    cache=${CI_TOOLS_DIR:-${XDG_CACHE_HOME:-$HOME/.cache}}/millrace-image
    mkdir -p "$cache"
    isolated build_base
}

build_base() {
    ! buildah inspect --type image localhost/base &>/dev/null || return 0
    echo "-- the base image, with debootstrap"
    local mirror release container root=$work/base
    release=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
    # shellcheck disable=SC2016 # apt-get expands the format.
    mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' "Release: $release" | sed -n 1p)
    # GitHub's runners name a file with a list of mirrors.
    [[ $mirror != mirror+file:* ]] || mirror=$(awk '/^http/ { print $1; exit }' "$(realpath -m "${mirror#*:}")")
    quietly nice debootstrap --variant=minbase "$release" "$root" "${mirror:?apt has no mirror for $release}"
    mount -t proc proc "$root/proc"
    DEBIAN_FRONTEND=noninteractive quietly nice chroot "$root" \
        sh -c 'apt-get install -y --no-install-recommends default-jre-headless && apt-get clean'
    umount "$root/proc"
    container=$(buildah from scratch)
    quietly buildah add "$container" "$root" /
    buildah config --env PATH=/usr/sbin:/usr/bin:/sbin:/bin "$container"
    quietly buildah commit --rm "$container" localhost/base
}

# Creates the network and builds the image. Call it only under 'isolated FUNCTION --net'.
set_up_containers() {
    trap '[ $? = 0 ] || tail -n 20 "$work"/*.log >&2' EXIT
    ip link set lo up
    ip link add name bridge0 up type bridge
    ip address add 10.77.0.1/24 dev bridge0
    # Only containers use this DNS server, so an external client cannot use an internal name.
    echo "nameserver 10.77.0.1" >"$work/resolv.conf"
    mkdir "$work/dns"
    dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --local=/#/ --hostsdir="$work/dns" \
        --listen-address=10.77.0.1 --bind-interfaces &>"$work/dns.log" &

    echo "-- the image"
    quietly buildah rm --all
    quietly buildah build --layers --pull-never --build-arg BASE_IMAGE=localhost/base -f deploy/docker/Dockerfile \
        -t localhost/millrace .
    buildah inspect --type image localhost/millrace | jq .OCIv1.config >"$work/image.json"
    mapfile -t entrypoint < <(jq -r '.Entrypoint[]' "$work/image.json")
    image_root=$(buildah mount "$(buildah from localhost/millrace)")
}

# Creates host $1 with the DNS names in the other arguments. A host with the same first name loses its DNS records.
add_host() {
    touch "$work/net-$1"
    unshare --net="$work/net-$1" ip link set lo up
    ip link add "veth$1" up master bridge0 type veth peer name eth0 netns "$work/net-$1"
    on_host "$1" sh -c "ip address add 10.77.0.$1/24 dev eth0 && ip link set eth0 up"
    echo "10.77.0.$*" >"$work/dns/$2"
}

on_host() {
    nsenter --net="$work/net-$1" unshare --mount bash -c "$(declare -p work cache && declare -f buildah)
        mount --bind \"\$work/resolv.conf\" /etc/resolv.conf && \"\$@\"" - "${@:2}"
}

# Usage: publish ADDRESS PORT HOST CONTAINER_PORT
publish() {
    socat "TCP-LISTEN:$2,bind=$1,fork,reuseaddr" "TCP:10.77.0.$3:$4" 2>/dev/null &
}

# Prints the option that mounts the named volume $1 at $2. As in Docker, it starts as a copy of the mount point.
volume() {
    [ -d "$work/volume-$1" ] || cp -a "$image_root$2" "$work/volume-$1"
    echo "--volume=$work/volume-$1:$2"
}

# Starts a new container on host $1, with the buildah options in $options. The other arguments are its command.
# The first line of $work/HOST.log is the id of its first process.
start_container() {
    local container
    container=$(buildah from localhost/millrace)
    quietly buildah mount "$container"
    buildah config --volume /data- "$container" # Otherwise buildah 1.28 ignores a --volume for this path.
    # shellcheck disable=SC2016 # The container's shell expands the variables.
    on_host "$1" buildah run --cap-drop=all "${options[@]}" "$container" -- sh -c 'echo $$ >&2 && exec "$@"' - \
        "${@:2}" &>"$work/$1.log" &
    containers[$1]=$!
}

container_pid() { head -n 1 "$work/$1.log"; }

# Sends SIGTERM to the containers of the given hosts, and expects a graceful shutdown.
stop_containers() {
    local host
    for host in "$@"; do kill -TERM "$(container_pid "$host")"; done
    for host in "$@"; do
        await grep '"Stopped"' "$work/$host.log"
        wait "${containers[host]}" || fail "the container on host $host exited with code $? after SIGTERM"
    done
}
