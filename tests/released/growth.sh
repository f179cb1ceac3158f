#!/usr/bin/env bash
# Prints the production lines of each package beside those of the last release. It informs, and forbids nothing: a
# change that adds a feature says in its commit what it makes unnecessary.
#
# usage: tests/released/growth.sh          compare the sources with lines.txt
#        tests/released/growth.sh --write  after a release: note the present numbers in lines.txt
set -euo pipefail
cd "$(dirname "$0")/../.."
noted=tests/released/lines.txt

# Lines of Rust and JavaScript that are not empty, without unit tests, which come last in a file or have one of their own.
count() {
    find src -name '*.rs' ! -name '*_tests.rs' ! -name tests.rs ! -name testing.rs ! -path '*/tests/*' -o -name '*.js' | LC_ALL=C sort | xargs awk '
        FNR == 1 { split(FILENAME, parts, "/"); package = parts[3] ? parts[2] : "raftctl"; counts = 1 }
        /^#\[cfg\(test\)\]$/ { held = 1; next }
        held && /^mod tests \{/ { counts = 0 }
        { held = 0 }
        counts && NF { lines[package]++ }
        END { for (package in lines) print package, lines[package] }' | LC_ALL=C sort
}

if [ "${1:-}" = --write ]; then
    count >"$noted"
    exit
fi
count | join -a 1 -a 2 -e 0 -o 0,1.2,2.2 - "$noted" | awk '
    function row(name, now, before) {
        printf "%-14s %8d %8d %+7d  %+.0f %%\n", name, now, before, now - before, before ? (now / before - 1) * 100 : 100
    }
    BEGIN { printf "%-14s %8s %8s\n", "package", "lines", "release" }
    { row($1, $2, $3); now += $2; before += $3 }
    END { row("together", now, before) }'
