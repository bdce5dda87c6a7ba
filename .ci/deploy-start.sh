# The checks of '.ci/deploy --start'. They do the work of Compose and of the kubelet, with containers.sh.
# Broker N runs on host 1N, and internal clients run on host 2.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # jq expands the variables in single quotes.

# Creates certificates for the hosts in $1, and the commands of the clients.
set_up_clients() {
    add_host 2 client
    millrace=$image_root/opt/millrace/bin/millrace
    quietly "$millrace" security init "$work/secrets" --no-context --host "$1"
    local ca=$work/secrets/ca.pem password
    password=$(cat "$work/secrets/admin.password")
    login=(--tls-ca "$ca" --user admin --password-file "$work/secrets/admin.password")
    curl=(curl -fsS -m 10 --cacert "$ca" -u "admin:$password")
    kcat=(timeout 60 kcat -q -m 30 -X security.protocol=SASL_SSL -X ssl.ca.location="$ca" -X sasl.mechanism=PLAIN
        -X ssl.endpoint.identification.algorithm=https -X sasl.username=admin -X sasl.password="$password")
}

# Runs jq on the rendered file, for the broker $id.
rendered() { jq -r --arg id "$id" "$1" "$work/rendered.json"; }

is_healthy() { on_host 2 "${curl[@]}" "https://$1:9192/api/v1/health" | jq -e '., .status == "OK"'; }

has_uploaded() { "${curl[@]}" -k "https://10.77.0.1[1-3]:9192/metrics" | grep '^millrace_remote_bytes[^ ]* [1-9]'; }

# Takes the internal bootstrap host and the external bootstrap address. Each listener's addresses work only on its own
# side, and each broker leads one partition, so the Kafka clients need all six advertised addresses.
check_cluster() {
    local partition
    echo "-- both listeners, racks and an upload"
    await is_healthy "$1"
    expect "$(on_host 2 "$millrace" broker list -b "$1:9092" "${login[@]}")" rack-{1,2,3}
    quietly "$millrace" topic create events --partitions 3 -b "$2" "${login[@]}" \
        --config remote.storage.enable=true --config remote.upload.interval.ms=1000
    for partition in 0 1 2; do
        echo "internal-$partition" | on_host 2 "${kcat[@]}" -b "$1" -P -t events -p "$partition"
        echo "external-$partition" | "${kcat[@]}" -b "$2" -P -t events -p "$partition"
    done
    expect "$(on_host 2 "${kcat[@]}" -b "$1" -C -e -t events)" {internal,external}-{0,1,2}
    expect "$("${kcat[@]}" -b "$2" -G readers -X auto.offset.reset=earliest -e events)" {internal,external}-{0,1,2}
    await has_uploaded
}

check_compose() {
    local id service='.services["broker-" + $id]' address source target command
    set_up_containers
    set_up_clients 'localhost,broker-{id}'
    chown -R 10001 "$work"/secrets/broker-*
    docker-compose -f deploy/compose/compose.yaml --project-directory "$work" config --format json \
        >"$work/rendered.json"
    for id in 1 2 3; do
        add_host "1$id" "broker-$id"
        # MaxRAM sizes the heap as the memory limit would.
        mapfile -t options < <(rendered "$service"' | "--env=MILLRACE_JAVA_OPTS=-XX:MaxRAM=\(.mem_limit)",
            (.environment | to_entries[] | "--env=\(.key)=\(.value)"),
            (.volumes[] | select(.type == "bind") | "--volume=\(.source):\(.target):ro")')
        while read -r source target; do
            options+=("$(volume "$source" "$target")")
        done < <(rendered "$service"'.volumes[] | select(.type == "volume") | "\(.source) \(.target)"')
        while read -r address source target; do
            publish "$address" "$source" "1$id" "$target"
        done < <(rendered "$service"'.ports[] | "\(.host_ip) \(.published) \(.target)"')
        mapfile -t command < <(rendered "$service.command[]")
        start_container "1$id" "${entrypoint[@]}" "${command[@]}"
    done
    await "${curl[@]}" --fail-early 'https://localhost:[9192-9194]/ready'
    check_cluster broker-1 localhost:9092
    await grep -r external-0 "$work/volume-tiered"
    stop_containers 11 12 13
}

# Starts the pod of broker $1 on host $2. Broker 3 has no zone label, as before Kubernetes 1.35.
start_pod() {
    local id=$1 pod=millrace-$(($1 - 1)) domain=queues.svc.cluster.local command
    add_host "$2" {"$pod.millrace",millrace,millrace-clients}."$domain"
    install -d -g 10001 -m 2775 "$work/pod-$id"/{data,tmp} # as with fsGroup
    cp -a "$work"/{config,security} "$work/pod-$id"
    mapfile -t options < <(pod=$pod volumes=$work/pod-$id rendered '
        {"metadata.name": env.pod, "metadata.labels[\u0027topology.kubernetes.io/zone\u0027]":
            (if $id == "3" then "" else "rack-" + $id end)} as $fields
        | .pod | "--hostname=\(env.pod)", "--user=\(.securityContext.runAsUser)", (.containers[0] |
            (.env[] | "--env=\(.name)=\(.value // $fields[.valueFrom.fieldRef.fieldPath])"),
            (.envFrom[] | select(.secretRef.name == "s3") | "--env=AWS_\("ACCESS_KEY_ID", "SECRET_ACCESS_KEY")=test"),
            (.volumeMounts[] | "--volume=\(env.volumes)/\(.name):\(.mountPath):r\(if .readOnly then "o" else "w" end)"))
    ')
    mapfile -t command < <(rendered '.pod.containers[0].command[]')
    start_container "$2" "${command[@]}"
}

# Waits for the probes of the pod on host $1. The kubelet does not verify certificates either.
await_pod() {
    local url
    for url in $(host=$1 rendered '.port as $port | .pod.containers[0] | .startupProbe, .readinessProbe, .livenessProbe
        | .httpGet | "\(.scheme)://10.77.0.\(env.host):\($port[.port])\(.path)"'); do
        await curl -fsSk -m 5 "$url"
    done
}

check_helm() {
    local id=1 file port target clients=millrace-clients.queues.svc
    set_up_containers
    set_up_clients "millrace-{ordinal}.millrace.queues.svc,$clients,broker-{id}.example.com"
    printf '%s\n' "search queues.svc.cluster.local svc.cluster.local cluster.local" "options ndots:5" \
        >>"$work/resolv.conf"
    echo 127.0.0.1 localhost broker-{1,2,3}.example.com >"$work/hosts"
    mount --bind "$work/hosts" /etc/hosts
    mkdir "$work"/{config,security,s3}
    env -C "$work/s3" AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test weed -logtostderr server -dir=. -ip=10.77.0.1 \
        -master.telemetry=false -volume.max=64 -filer.localSocket=filer.sock -s3 -s3.localSocket=s3.sock \
        &>"$work/s3.log" &

    helm template millrace deploy/helm --namespace queues --values "$work/values.yaml" | yq -o json | jq -s '
        {services: map(select(.kind == "Service").spec), files: (.[] | select(.kind == "ConfigMap").data),
            pod: (.[] | select(.kind == "StatefulSet").spec.template.spec)}
        | .port = (.pod.containers[0].ports | map({(.name): .containerPort}) | add)' >"$work/rendered.json"
    for file in $(rendered '.files | keys[]'); do rendered ".files[\"$file\"]" >"$work/config/$file"; done
    install -g 10001 -m 440 "$work"/secrets/{ca.pem,broker-1/security.conf} "$work/security"
    for file in {cert,key}-{1,2,3}; do
        install -g 10001 -m 440 "$work/secrets/broker-${file#*-}/${file%-*}.pem" "$work/security/$file.pem"
    done
    await curl -fsS -m 5 -F "file=@$work/hosts" 10.77.0.1:8888/buckets/history/probe # creates the bucket
    await curl -sS -m 5 10.77.0.1:8333
    for id in 1 2 3; do
        start_pod "$id" "1$id"
        read -r port target < <(rendered '.port as $port | .services[]
            | select(.selector["statefulset.kubernetes.io/pod-name"] == "millrace-\($id | tonumber - 1)")
            | .ports[] | "\(.port) \($port[.targetPort])"')
        publish 127.0.0.1 "$port" "1$id" "$target"
    done
    for id in 1 2 3; do await_pod "1$id"; done
    check_cluster "$clients" broker-1.example.com:30092

    echo "-- a pod returns with another address"
    stop_containers 13
    ip link delete veth13
    start_pod 3 23
    await_pod 23
    await is_healthy "$clients"
    stop_containers 11 12 23
}
