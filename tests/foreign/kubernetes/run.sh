#!/bin/sh
# Builds the API server of Kubernetes for custom resources and tests it on three members.
#
#   run.sh [FLAGS OF GO TEST]      for example: run.sh -run Leaders
#
# QUORATE_BIN names the binary under test; without it, that is the newer of target/debug/quorate and target/release/quorate.
# QUORATE_KUBERNETES_ENDPOINTS names a running etcd to test against instead. It needs a Go toolchain.
set -eu
cd "$(dirname "$0")"

target=${CARGO_TARGET_DIR:-../../../target}
QUORATE_BIN=${QUORATE_BIN:-$(ls -t "$target/debug/quorate" "$target/release/quorate" 2>/dev/null | head -n 1)}
export QUORATE_BIN
go vet ./...
exec go test -count=1 -timeout 30m "$@" ./...
