#!/usr/bin/env bash
# Makes a container image from a finished Linux binary of raftctl. It pulls nothing, and needs no container tool.
#
#   packaging/image.sh BINARY TAG > image.tar      then: docker load < image.tar
#
# The image has the binary, the libraries that it uses on this machine, this machine's CA certificates, and no shell.
# SSL_CERT_FILE names another file with CA certificates.
set -euo pipefail
die() {
    echo "image.sh: $*" >&2
    exit 2
}
(($# == 2)) || die "usage: packaging/image.sh BINARY TAG > image.tar"
[[ ! -t 1 ]] || die "redirect the output to a file, or pipe it to 'docker load'"
binary=$(realpath -e -- "$1") tag=$2
[[ $tag =~ ^[a-z0-9][a-z0-9._:/-]*:[A-Za-z0-9_][A-Za-z0-9._-]*$ ]] || die "the tag must look like raftctl:0.7.0"
"$binary" version >&2 || die "$binary does not run on this machine"
case $(uname -sm) in
"Linux x86_64") architecture=amd64 ;;
"Linux aarch64") architecture=arm64 ;;
*) die "this works on Linux for x86_64 and aarch64" ;;
esac

# A witness may be at a public HTTPS address.
authorities=${SSL_CERT_FILE:-}
for file in /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/ca-bundle.pem; do
    [[ -n $authorities || ! -s $file ]] || authorities=$file
done
[[ -r $authorities ]] || die "found no CA certificates; install the package ca-certificates, or set SSL_CERT_FILE"
authorities=$(realpath -- "$authorities")

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
umask 022
install -D "$binary" files/usr/local/bin/raftctl
# For a static binary, ldd names no library.
{ ldd "$binary" 2>/dev/null || true; } | sed -n 's|^[^/]*\(/[^ ]*\) (.*|\1|p' | while read -r library; do
    install -D "$library" "files$library"
done
install -D -m 644 "$authorities" files/etc/ssl/certs/ca-certificates.crt
install -d -m 1777 files/tmp
mkdir data
# The same binary gives the same image.
same=(--sort=name --mtime=@0 --numeric-owner)
tar "${same[@]}" --owner=0 --group=0 -C files -cf layer.tar .
# A new Docker volume gets the owner of this directory.
tar "${same[@]}" --owner=1000 --group=1000 -rf layer.tar ./data
# Clusters and contexts are stored below HOME, so it lies in the volume. Generated files override it with RAFTCTL_HOME.
cat >config.json <<END
{"os": "linux", "architecture": "$architecture",
 "config": {"User": "1000:1000", "Env": ["PATH=/usr/local/bin:/usr/bin:/bin", "HOME=/data/raftctl-home"],
            "Volumes": {"/data": {}}, "Entrypoint": ["raftctl"]},
 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum layer.tar | cut -c1-64)"]}}
END
echo "[{\"Config\": \"config.json\", \"RepoTags\": [\"$tag\"], \"Layers\": [\"layer.tar\"]}]" >manifest.json
tar "${same[@]}" --owner=0 --group=0 -c manifest.json config.json layer.tar
