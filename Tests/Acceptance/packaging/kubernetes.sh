#!/usr/bin/env bash
# Starts Kubernetes with one node, for try-chart. The caller has its own namespaces for the network, mounts and processes,
# and has set `root`, `scratch` and `image`.
# shellcheck disable=SC2154

# RFC 5737 reserves this address for documentation.
machine=192.0.2.1

daemon() { "$@" >"$scratch/logs/$1" 2>&1 </dev/null & }

# The kubelet and its helpers write to fixed folders, and set parameters of the whole kernel. They get private copies.
isolate() {
    local folder pair
    for folder in /run /var/lib /var/log; do mount -t tmpfs tmpfs $folder; done
    for pair in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
        kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
        echo "${pair#*=}" >"/run/${pair//\//.}"
        mount --bind "/run/${pair//\//.}" "/proc/sys/${pair%=*}"
    done
    mount --make-rshared /
    ip link set lo up
    ip link add machine type bridge
    ip address add $machine/24 dev machine
    ip link set machine up
    ip route add default dev machine
}

start_control_plane() {
    local token
    token=$(openssl rand -hex 16)
    echo "$token,test,test,system:masters" >tokens.csv
    openssl genrsa -out accounts.pem 2048 2>/dev/null
    daemon etcd --data-dir etcd --unsafe-no-fsync
    daemon kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $machine --cert-dir certs \
        --service-cluster-ip-range 10.96.0.0/24 --token-auth-file tokens.csv --authorization-mode RBAC \
        --service-account-issuer https://$machine --kubelet-preferred-address-types InternalIP \
        --service-account-key-file accounts.pem --service-account-signing-key-file accounts.pem
    export KUBECONFIG=$PWD/config
    {
        kubectl config set-cluster test --server https://$machine:6443 --certificate-authority certs/apiserver.crt
        kubectl config set-credentials test --token "$token"
        kubectl config set-context test --cluster test --user test
        kubectl config use-context test
    } >/dev/null
    until_true 120 "the API server is ready" kubectl get --raw /readyz
    daemon kube-controller-manager --kubeconfig config --leader-elect=false --secure-port 0 \
        --service-account-private-key-file accounts.pem --root-ca-file certs/apiserver.crt
    daemon kube-scheduler --kubeconfig config --leader-elect=false --secure-port 0
    daemon kubectl proxy --port 8080
    until_true 30 "its proxy answers" curl --silent --fail 127.0.0.1:8080/readyz
    daemon python3 "$root/Tests/Acceptance/packaging/cluster-dns.py" $machine http://127.0.0.1:8080
}

# import_images TAG: also puts the image's `rast` on the PATH. The image of a pod's sandbox only has to wait.
import_images() {
    mkdir pause
    echo 'int pause(void); int main(void) { return pause(); }' | cc -static -x c - -o pause/pause
    tar -C pause -cf pause/layer.tar pause
    jq -n --arg layer "sha256:$(sha256sum <pause/layer.tar | cut -c -64)" --arg cpu "$(dpkg --print-architecture)" \
        '{architecture: $cpu, os: "linux", config: {Entrypoint: ["/pause"]}, rootfs: {type: "layers", diff_ids: [$layer]}}' \
        >pause/config.json
    echo '[{"Config":"config.json","RepoTags":["pause:latest"],"Layers":["layer.tar"]}]' >pause/manifest.json
    tar -C pause -c manifest.json config.json layer.tar | images import -
    import_rast "$image" "$1"
    mkdir image bin
    images mount "docker.io/library/rast:$1" "$PWD/image"
    cp image/usr/local/bin/rast bin
    PATH=$PWD/bin:$PATH
}
images() { ctr --address "$scratch/kubernetes/containerd.sock" --namespace k8s.io images "$@"; }

# import_rast FILE TAG: imports an image that try-containers has saved.
import_rast() {
    images import "$1" && images tag "$(images list --quiet | grep /rast:latest)" "docker.io/library/rast:$2"
}

# start_node TAG: runs the kubelet, with the image of rast under this tag.
start_node() {
    mkdir cni
    cat >cni/pods.conflist <<JSON
{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "ptp",
  "ipam": {"type": "host-local", "subnet": "10.88.0.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}]}
JSON
    cat >containerd.toml <<TOML
version = 2
root = "$PWD/containerd"
state = "$PWD/containerd-state"
disabled_plugins = ["io.containerd.internal.v1.opt"]
grpc.address = "$PWD/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/pause:latest"
restrict_oom_score_adj = true
disable_apparmor = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "$PWD/cni" }
TOML
    cat >kubelet.yaml <<YAML
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix://$PWD/containerd.sock
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [$machine]
clusterDomain: cluster.local
resolvConf: ""
failSwapOn: false
cgroupsPerQOS: false
enforceNodeAllocatable: []
oomScoreAdj: $(</proc/self/oom_score_adj)
maxOpenFiles: $(ulimit -Hn)
evictionHard: {memory.available: 1Mi}
imageGCHighThresholdPercent: 100
volumePluginDir: $PWD/plugins
syncFrequency: 10s
YAML
    daemon containerd --config containerd.toml
    until_true 30 "containerd answers" images list
    import_images "$1" >/dev/null
    daemon kubelet --config kubelet.yaml --kubeconfig config --root-dir "$PWD/kubelet" --hostname-override node \
        --node-ip $machine
    daemon kube-proxy --kubeconfig config --hostname-override node --conntrack-max-per-core 0 --oom-score-adj 0
    until_true 120 "the node is ready" kubectl wait --for=condition=Ready node/node --timeout=1s
}

# add_volumes COUNT: empty volumes of the default class. Like those of a cloud, they bind when a pod uses them.
add_volumes() {
    local number
    {
        echo '{"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "kubernetes.io/no-provisioner",
            "metadata": {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
            "volumeBindingMode": "WaitForFirstConsumer", "allowVolumeExpansion": true}'
        for number in $(seq "$1"); do
            mkdir -p "volumes/$number/lost+found"
            jq -n --arg name "volume-$number" --arg path "$PWD/volumes/$number" '{
                apiVersion: "v1", kind: "PersistentVolume", metadata: {name: $name},
                spec: {capacity: {storage: "20Gi"}, accessModes: ["ReadWriteOnce"], storageClassName: "local",
                    local: {path: $path}, nodeAffinity: {required: {nodeSelectorTerms: [
                        {matchExpressions: [{key: "kubernetes.io/hostname", operator: "Exists"}]}]}}}}'
        done
    } | kubectl create -f - >/dev/null
}

# start_kubernetes TAG
start_kubernetes() {
    mkdir "$scratch"/{logs,kubernetes}
    cd "$scratch/kubernetes" || exit
    isolate
    start_control_plane
    start_node "$1"
    add_volumes 48
}
