#!/usr/bin/env bash
# Valkey, Galera, MinIO and Garage pass without faults, their clients classify cut requests, and Valkey shows its known failures.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

install_debian curl galera-4 mariadb-server rsync
for package in valkey-server=9.1 minio-server=2025.01 garage=2.2; do
  install_conda "${package%=*}" "${package#*=}"
  PATH=$PATH:$tools/${package/=/-}/bin
done
enter_examples
cd systems/stores

squall run scenarios/calm.yaml --system minio.yaml
for system in valkey galera garage; do
  squall run scenarios/calm.yaml --system $system.yaml
done

"$root/.ci/cut_requests.py" valkey.yaml linearizable register
"$root/.ci/cut_requests.py" galera.yaml linearizable register bank
"$root/.ci/cut_requests.py" minio.yaml linearizable register counter
"$root/.ci/cut_requests.py" garage.yaml read-after-write register

sweep_finds linearizable/ squall sweep scenarios/failover.yaml --system valkey.yaml --max-fail 1
expect_exit 1 squall run scenarios/new-addresses.yaml --system valkey.yaml
expect_output 'was not served'
reproduce no-panic/panic valkey-cluster-config/plan.yaml --system valkey.yaml
reproduce linearizable/ minio-unsynced-rename/plan.yaml --system minio.yaml
