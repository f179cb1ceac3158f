#!/usr/bin/env bash
# Builds raftctl for another machine, and prints the path of the program. Nothing runs it here: a Mac says more
# with packaging/try-out.sh. `--check` only compiles, which finds code that does not know the other system.
# Usage: packaging/build-for.sh [--install-tools] [--check] TARGET [OPTION OF CARGO…]
#   TARGET: aarch64-apple-darwin, x86_64-apple-darwin, aarch64-unknown-linux-gnu, x86_64-unknown-linux-gnu
#   --install-tools: adds a missing target with rustup, and installs the linker in target/cross-tools with pip
set -euo pipefail
cd "$(dirname "$0")/.."
install=
if [ "${1-}" = --install-tools ]; then
    install=1
    shift
fi
check=
if [ "${1-}" = --check ]; then
    check=1
    shift
fi
if [ $# = 0 ]; then
    sed -n 's/^# \?//; 2,6p' "$0" >&2
    exit 2
fi
target=$1
shift
has_library() { ls "$(rustc --print target-libdir --target "$target")"/libstd-* >/dev/null 2>&1; }
if [ "$install" ]; then
    has_library || rustup target add "$target" >&2
    # Many systems let pip install only into a virtual environment.
    tools=$PWD/target/cross-tools
    if [ ! -x "$tools/bin/cargo-zigbuild" ]; then
        python3 -m venv "$tools" >&2
        "$tools/bin/pip" install --quiet cargo-zigbuild ziglang >&2
    fi
    PATH=$tools/bin:$PATH
fi
if ! has_library; then
    echo "Rust's standard library for $target is missing: rustup target add $target" >&2
    exit 1
fi
if ! command -v cargo-zigbuild >/dev/null; then
    echo "a linker for $target is missing: pip install cargo-zigbuild" >&2
    exit 1
fi
# The oldest macOS that Rust supports on both processors. The linker would take the newest that it knows.
export MACOSX_DEPLOYMENT_TARGET=${MACOSX_DEPLOYMENT_TARGET:-11.0}
if [ "$check" ]; then
    exec cargo-zigbuild check --workspace --lib --keep-going --target "$target" "$@"
fi
# The oldest glibc that Rust supports, as for packages.
name=$target
case $target in
    riscv64*-linux-gnu) name=$target.2.27 ;;
    *-linux-gnu*) name=$target.2.17 ;;
esac
if [[ $target == *-apple-* && -z ${SDKROOT-} ]]; then
    # Apple's licence forbids to copy its libraries to other systems. The linker needs only the names in them: those with
    # which raftctl reads the certificates of authorities that the Mac trusts, and chrono reads its time zone.
    frameworks=$PWD/target/frameworks
    stub() {
        mkdir -p "$frameworks/$1.framework"
        cat >"$frameworks/$1.framework/$1.tbd" <<TBD
--- !tapi-tbd
tbd-version: 4
targets: [ x86_64-macos, arm64-macos ]
install-name: '/System/Library/Frameworks/$1.framework/Versions/A/$1'
exports:
  - targets: [ x86_64-macos, arm64-macos ]
    symbols: [ $2 ]
...
TBD
    }
    stub CoreFoundation "_CFArrayCreate, _CFArrayGetCount, _CFArrayGetValueAtIndex, _CFDataGetBytePtr, _CFDataGetLength,
        _CFDictionaryGetValueIfPresent, _CFEqual, _CFNumberGetValue, _CFRelease, _CFRetain,
        _CFStringCreateWithBytesNoCopy, _CFStringGetBytes, _CFStringGetCStringPtr, _CFStringGetLength,
        _CFTimeZoneCopySystem, _CFTimeZoneGetName, _CFTimeZoneResetSystem,
        _kCFAllocatorDefault, _kCFAllocatorNull, _kCFTypeArrayCallBacks"
    stub Security "_SecCertificateCopyData, _SecCopyErrorMessageString, _SecTrustSettingsCopyCertificates,
        _SecTrustSettingsCopyTrustSettings"
    set -- "$@" -- -C "link-arg=-F$frameworks"
fi
cargo-zigbuild rustc --bin raftctl --target "$name" --message-format=json-render-diagnostics "$@" |
    sed -n 's/.*"executable":"\([^"]*\)".*/\1/p' | tail -1
