#!/usr/bin/env bash
# Usage: umoci.sh SQUALL. Compares the files that a node sees in an image with the result of
# `umoci unpack`, for each format that skopeo writes. It needs root, so that umoci keeps owners.
set -euo pipefail
squall=$(realpath "$1")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

# Adds a layer, for which the arguments are those of tar.
add_layer() {
  tar --create --file layer.tar --numeric-owner "$@"
  umoci raw add-layer --image gzip:v1 layer.tar
}

umoci init --layout gzip
umoci new --image gzip:v1

tools=(/usr/bin/{sh,find,sort,sha256sum,sleep,true})
mapfile -t libraries < <(ldd "${tools[@]}" | grep -o '/[^ ]* ' | tr -d ' ' | sort -u)
add_layer --dereference -C / "${tools[@]#/}" "${libraries[@]#/}"

long=$(printf 'long%.0s' {1..50})
mkdir -p 1/tree/{gone/sub,opaque/sub,real,to-file/sub,"$long"} 2/tree/{absolute,opaque/sub,relative,to-dir}
(
  cd 1/tree
  cp -a /usr/include/linux /usr/sbin .
  for name in gone/sub/a opaque/{a,sub/a} real/{a,b} to-dir first "$long/$long" 'späce d'; do
    echo "$name" >"$name"
  done
  ln first second
  ln first third
  ln -s /tree/real absolute
  ln -s ../../../tree/real relative
  ln -s "$long/$long" far
  mkfifo pipe
  chown -h 3000000:42 first real far
  chmod 6751 first
  chmod 1777 real
  touch -d @1234567890 first
  for megabyte in {1..30}; do
    truncate -s "${megabyte}M" ../../sparse
    echo "$megabyte" >>../../sparse
  done
)
add_layer --format=gnu -C 1 tree

changes=(.wh.gone .wh.absent opaque/sub/new opaque/.wh..wh..opq absolute/c relative/{d,.wh.a} to-dir/a to-file first)
for name in "${changes[@]}"; do
  [[ $name == *.wh.* ]] || echo "new $name" >"2/tree/$name"
  touch "2/tree/$name"
done
# The last entry restores a time that umoci changes when it empties the directory.
add_layer --format=pax --no-recursion -C 2 tree/{opaque,to-dir} "${changes[@]/#/tree/}" tree/opaque/sub
for version in 0.0 0.1 1.0; do
  add_layer --format=pax --sparse --sparse-version=$version --transform "s,.*,tree/sparse-$version," sparse
done
# These layers have no final padding.
umoci insert --image gzip:v1 2/tree/first /tree/inserted
umoci insert --image gzip:v1 --whiteout /tree/linux/netfilter

cat >list.sh <<'LIST'
{
  find tree -type d -printf '%p %M %U:%G %T@\n' -o -printf '%p %M %U:%G %T@ %s %n %l\n'
  find tree -type f -exec sha256sum {} +
} | LC_ALL=C sort
LIST
umoci unpack --image gzip:v1 bundle
(cd bundle/rootfs && sh ../../list.sh) >expected

skopeo copy --quiet oci:gzip:v1 docker-archive:docker.tar:tree:v1
skopeo copy --quiet oci:gzip:v1 oci-archive:oci.tar:v1
skopeo copy --quiet --dest-compress-format zstd oci:gzip:v1 oci:zstd:v1
gzip --fast --keep docker.tar

cat >system.yaml <<'YAML'
format: 1
name: tree
image: ./gzip
args: [sh, -c, "sh {system_dir}/list.sh >/out/found; echo listed; exec sleep 1000"]
volumes: { /out: disk }
ready: listed
checks: { runs: { run: ["true"] } }
YAML
echo '{ format: 1, name: idle, duration: 1s, cluster: { nodes: 1 } }' >idle.yaml
export SQUALL_IMAGE_CACHE=$work/cache
"$squall" plan idle.yaml --system system.yaml >plan.yaml
for image in gzip zstd oci.tar docker.tar docker.tar.gz; do
  rm -rf cache files
  "$squall" replay plan.yaml --system system.yaml --node-binary "./$image" --files files >/dev/null
  diff expected files/n1/out/found
  echo "$image: all $(wc -l <expected) lines agree with umoci"
done
