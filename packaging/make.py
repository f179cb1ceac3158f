#!/usr/bin/env python3
"""Makes the packages of raftctl: an archive, a Python wheel and a Debian package, with their checksums in SHA256SUMS.

Needs what benches/guided-build.sh needs with --glibc, and dpkg-deb. docs/start/install.md says what a package contains.
"""

import argparse
import base64
import gzip
import hashlib
import io
import json
import os
import re
import shutil
import struct
import subprocess
import sys
import tarfile
import tempfile
import time
import zipfile
from datetime import datetime, timezone
from email.utils import format_datetime
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
# The oldest that Rust supports, and the newest that the pip of Ubuntu 20.04 takes.
GLIBC_OLDEST = (2, 17)
# Shared libraries that every Linux with glibc has, each with the Debian package it comes from.
SHARED_LIBRARIES = {
    "ld-linux-x86-64.so.2": "libc6",
    "ld-linux-aarch64.so.1": "libc6",
    "libc.so.6": "libc6",
    "libdl.so.2": "libc6",
    "libm.so.6": "libc6",
    "libpthread.so.0": "libc6",
    "librt.so.1": "libc6",
    "libgcc_s.so.1": "libgcc-s1",
}
# As packaging/build-for.sh.
MACOS_OLDEST = (11, 0)
# Names of Apple's machines in wheels.
MAC_MACHINES = {"x86_64": "x86_64", "aarch64": "arm64"}
DEBIAN_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
# Where shells look for completions below PREFIX/share.
COMPLETIONS = {
    "bash": "bash-completion/completions/raftctl",
    "fish": "fish/vendor_completions.d/raftctl.fish",
    "zsh": "zsh/site-functions/_raftctl",
}
# Debian requires an address. The project has none, and the domain .invalid is reserved for that case.
MAINTAINER = "The raftctl project <nobody@raftctl.invalid>"
# What Debian shows below the first line; each line begins with a blank.
DESCRIPTION = """\
 One program with a Raft of its own: a cluster starts from one YAML file, writes
 are linearizable, and every byte that a node has stored can be read offline."""
LICENCE_FILE = re.compile(r"(un)?licen[cs]e|notice|copyright", re.IGNORECASE)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--out", type=Path, default=ROOT / "target/packages", help="folder for the packages")
    parser.add_argument("--program", type=Path, help="pack this raftctl instead of building one")
    parser.add_argument("--quick", action="store_true", help="to try out: build without profiles, do not compress")
    parser.add_argument(
        "--also",
        action="append",
        default=[],
        metavar="TARGET[=PROGRAM]",
        help="packages for another machine, too, such as aarch64-apple-darwin: see packaging/build-for.sh",
    )
    arguments = parser.parse_args()
    # A build takes long: what is missing shows before.
    for tool, package in {"dpkg-deb": "dpkg", "readelf": "binutils"}.items():
        if not shutil.which(tool):
            sys.exit(f"{tool} is missing: install {package}")
    if not arguments.program or arguments.also:
        # Each program carries the laboratory for browsers.
        os.environ["RAFTCTL_LABORATORY"] = output(ROOT / "packaging/laboratory.sh")
    program = arguments.program or build(arguments.quick)
    programs = {re.search("host: (.*)", output("rustc", "-vV"))[1]: program}
    for also in arguments.also:
        target, _, built = also.partition("=")
        programs[target] = Path(built or output(ROOT / "packaging/build-for.sh", target, "--profile=dist"))
    # The same commit gives the same packages.
    seconds = int(os.environ.get("SOURCE_DATE_EPOCH") or output("git", "-C", ROOT, "log", "-1", "--format=%ct"))
    arguments.out.mkdir(parents=True, exist_ok=True)
    # Completions and manual pages are the same for all machines, and this one can only run its own program.
    pages = generated_files(program)
    made = []
    for target, program in programs.items():
        made += packages(arguments.out, target, program, pages, seconds, 0 if arguments.quick else 9)
    sums = [f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n" for path in made]
    (arguments.out / "SHA256SUMS").write_text("".join(sums))
    for path in [*made, arguments.out / "SHA256SUMS"]:
        print(path)


def packages(out, target, program, pages, seconds, level):
    """The packages with a program for this target."""
    package, crates = linked_crates(target)
    texts = {
        "LICENSE": (ROOT / "LICENSE").read_bytes(),
        "LICENSES-dependencies.txt": licence_texts(crates).encode(),
        "COPYRIGHT-rust.html": rust_copyright().read_bytes(),
        "dependencies.cdx.json": bill_of_materials(package, crates).encode(),
    }
    about = {**package, "machine": target.split("-")[0], "time": seconds}
    documents = {**texts, **{name: (ROOT / name).read_bytes() for name in ["README.md", "CHANGELOG.md", "SECURITY.md"]}}
    content = program.read_bytes()
    if is_for_mac := "-apple-" in target:
        if about["machine"] == "aarch64":
            check_signature(program, content)
        about["system"] = "macos"
        documents["try-out.sh"] = (ROOT / "packaging/try-out.sh").read_bytes()
    else:
        about["system"] = "linux"
        about["libraries"], about["glibc"] = requirements(program)
    files = {"bin/raftctl": content, **pages}
    files.update({f"share/doc/raftctl/{name}": text for name, text in documents.items()})
    files = dict(sorted(files.items()))
    made = [archive(out, about, files, level), wheel(out, about, content, texts, level)]
    return made if is_for_mac else [*made, debian_package(out, about, files, level)]


def output(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def build(quick):
    glibc = "{}.{}".format(*GLIBC_OLDEST)
    command = [ROOT / "benches/guided-build.sh", "--glibc", glibc, *(["--quick"] if quick else [])]
    return Path(output(*command).splitlines()[-1])


def requirements(program):
    """The shared libraries that the program needs, and the oldest glibc that it runs with."""
    headers = output("readelf", "--wide", "--dynamic", "--version-info", program)
    libraries = set(re.findall(r"\(NEEDED\).*\[(.+)\]", headers))
    if unknown := libraries - SHARED_LIBRARIES.keys():
        sys.exit(f"{program} needs {', '.join(sorted(unknown))}, which not every Linux has: link it statically")
    versions = [(int(major), int(minor)) for major, minor in re.findall(r" GLIBC_(\d+)\.(\d+)", headers)]
    return libraries, max([GLIBC_OLDEST, *versions])


def check_signature(program, content):
    """Apple's processors kill a program whose signature does not have the hashes of its pages. No name is needed."""
    commands, start, at = struct.unpack_from("<I", content, 16)[0], None, 32
    for _ in range(commands):
        command, size = struct.unpack_from("<II", content, at)
        if command == 0x1D:  # LC_CODE_SIGNATURE
            start = struct.unpack_from("<I", content, at + 8)[0]
        at += size
    if start is None:
        sys.exit(f"{program} is not signed")
    # The first part of the signature is the directory of hashes.
    directory = start + struct.unpack_from(">I", content, start + 16)[0]
    hashes, _, _, count, end = struct.unpack_from(">5I", content, directory + 16)
    length, _, _, page = struct.unpack_from("4B", content, directory + 36)
    for number in range(count):
        first = number << page
        found = hashlib.sha256(content[first : min(first + (1 << page), end)]).digest()[:length]
        if found != content[directory + hashes + number * length :][:length]:
            sys.exit(f"{program} was changed after it was signed")


def linked_crates(target):
    """What Cargo.toml says of raftctl, and the crates whose code is part of the program."""
    command = ["cargo", "metadata", "--locked", "--format-version=1", f"--filter-platform={target}"]
    metadata = json.loads(output(*command, f"--manifest-path={ROOT / 'Cargo.toml'}"))
    packages = {package["id"]: package for package in metadata["packages"]}
    nodes = {node["id"]: node for node in metadata["resolve"]["nodes"]}
    top = next(package for package in packages.values() if package["name"] == "raftctl")
    linked, waiting = set(), [top["id"]]
    while waiting:
        name = waiting.pop()
        is_macro = any("proc-macro" in target["kind"] for target in packages[name]["targets"])
        if name in linked or is_macro:
            continue
        linked.add(name)
        for needed in nodes[name]["deps"]:
            if any(use["kind"] is None for use in needed["dep_kinds"]):  # else "build" or "dev"
                waiting.append(needed["pkg"])
    # Packages of this repository have no source.
    crates = [packages[package] for package in linked if packages[package]["source"]]
    return top, sorted(crates, key=lambda crate: (crate["name"], crate["version"]))


def licence(crate):
    return crate["license"].replace("/", " OR ")


def licence_texts(crates):
    """The crates with their licences, then each text once, below the names of the crates that came with it."""
    holders = {}
    for crate in crates:
        folder = Path(crate["manifest_path"]).parent
        files = [path for path in sorted(folder.rglob("*")) if LICENCE_FILE.match(path.name) and path.is_file()]
        if not files:
            sys.exit(f"{crate['name']} {crate['version']} comes without the text of its licence, {licence(crate)}")
        for path in files:
            text = "\n".join(line.rstrip() for line in path.read_text(errors="replace").strip().splitlines())
            holders.setdefault(text, {})[f"{crate['name']} {crate['version']}"] = None
    lines = ["raftctl contains these libraries. Their sources are in the repositories named here.", ""]
    lines += [f"{crate['name']} {crate['version']}: {licence(crate)}, {crate['repository']}" for crate in crates]
    for text, names in holders.items():
        lines += ["", "=" * 80, *names, "-" * 80, "", text]
    return "\n".join(lines) + "\n"


def rust_copyright():
    """The notices of Rust's standard library, which is part of the program too."""
    path = Path(output("rustc", "--print", "sysroot"), "share/doc/rust/COPYRIGHT-library.html")
    if not path.exists():
        sys.exit(f"{path} is missing, the licences of Rust's standard library: build with a toolchain of rustup")
    return path


def bill_of_materials(package, crates):
    """The dependencies as CycloneDX, which scanners for known vulnerabilities read."""

    def component(kind, crate):
        return {
            "type": kind,
            "name": crate["name"],
            "version": crate["version"],
            "licenses": [{"expression": licence(crate)}],
            "purl": f"pkg:cargo/{crate['name']}@{crate['version'].replace('+', '%2B')}",
        }

    document = {
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": {"component": component("application", package)},
        "components": [component("library", crate) for crate in crates],
    }
    return json.dumps(document, indent=2) + "\n"


def generated_files(program):
    """The completions and manual pages that the program prints, with their paths below a prefix such as /usr."""
    program = program.resolve()
    files = {}
    for shell, path in COMPLETIONS.items():
        files[f"share/{path}"] = output(program, "completions", shell, "--static").encode() + b"\n"
    with tempfile.TemporaryDirectory() as folder:
        output(program, "man", "--quiet", "--out", folder)
        files.update({f"share/man/man1/{page.name}": page.read_bytes() for page in Path(folder).iterdir()})
    return files


def mode(path):
    return 0o755 if path.startswith("bin/") or path.endswith(".sh") else 0o644


def archive(out, about, files, level):
    name = f"raftctl-{about['version']}-{about['machine']}-{about['system']}"
    path = out / f"{name}.tar.gz"
    with open(path, "wb") as raw, gzip.GzipFile("", "wb", level, raw, about["time"]) as packed:
        with tarfile.open(fileobj=packed, mode="w", format=tarfile.GNU_FORMAT) as tar:
            for file, content in files.items():
                entry = tarfile.TarInfo(f"{name}/{file}")
                entry.size, entry.mode, entry.mtime = len(content), mode(file), about["time"]
                tar.addfile(entry, io.BytesIO(content))
    return path


def wheel(out, about, program, texts, level):
    """A wheel holds the program as a script, so pip needs no Python code to install it."""
    version, machine = about["version"], about["machine"]
    if about["system"] == "macos":
        platforms = ["macosx_{}_{}_{}".format(*MACOS_OLDEST, MAC_MACHINES[machine])]
    else:
        platforms = ["manylinux_{}_{}_{}".format(*about["glibc"], machine)]
        if about["glibc"] == (2, 17):
            platforms.append(f"manylinux2014_{machine}")  # the name that pip knew before 20.3
    about_wheel = ["Wheel-Version: 1.0", "Generator: raftctl", "Root-Is-Purelib: false"]
    about_wheel += [f"Tag: py3-none-{platform}" for platform in platforms]
    metadata = ["Metadata-Version: 2.4", "Name: raftctl", f"Version: {version}", f"Summary: {about['description']}"]
    metadata.append(f"License-Expression: {licence(about)}")
    metadata += [f"License-File: {name}" for name in texts if not name.endswith(".json")]
    metadata += ["Description-Content-Type: text/markdown", ""]
    metadata.append((ROOT / "README.md").read_text())

    information = f"raftctl-{version}.dist-info"
    files = {f"raftctl-{version}.data/scripts/raftctl": program}
    for name, text in texts.items():
        files[f"{information}/{'sboms' if name.endswith('.json') else 'licenses'}/{name}"] = text
    files[f"{information}/METADATA"] = "\n".join(metadata).encode()
    files[f"{information}/WHEEL"] = "\n".join([*about_wheel, ""]).encode()
    record = f"{information}/RECORD"
    digests = {name: base64.urlsafe_b64encode(hashlib.sha256(content).digest()) for name, content in files.items()}
    lines = [f"{name},sha256={digests[name].decode().rstrip('=')},{len(files[name])}\n" for name in files]
    files[record] = "".join([*lines, f"{record},,\n"]).encode()

    path = out / f"raftctl-{version}-py3-none-{'.'.join(platforms)}.whl"
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED, compresslevel=level) as packed:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name, time.gmtime(about["time"])[:6])
            entry.compress_type = zipfile.ZIP_DEFLATED
            entry.external_attr = (0o100755 if "/scripts/" in name else 0o100644) << 16
            packed.writestr(entry, content)
    return path


def debian_package(out, about, files, level):
    architecture = DEBIAN_ARCHITECTURES[about["machine"]]
    needed = sorted({SHARED_LIBRARIES[library] for library in about["libraries"]})
    oldest = {"libc6": " (>= {}.{})".format(*about["glibc"])}
    control = {
        "Package": "raftctl",
        "Version": about["version"],
        "Architecture": architecture,
        "Maintainer": MAINTAINER,
        "Installed-Size": sum(map(len, files.values())) // 1024,
        "Depends": ", ".join(name + oldest.get(name, "") for name in needed),
        "Section": "admin",
        "Priority": "optional",
        "Description": f"{about['description']}\n{DESCRIPTION}",
    }
    path = out / f"raftctl_{about['version']}_{architecture}.deb"
    os.umask(0o022)  # the package takes the modes of its folders from here
    with tempfile.TemporaryDirectory() as parent:
        folder = Path(parent, "root")
        put(folder, "DEBIAN/control", "".join(f"{name}: {value}\n" for name, value in control.items()).encode())
        for name, content in debian_files(about, files).items():
            put(folder, f"usr/{name}", content, mode(name))
        environment = {**os.environ, "SOURCE_DATE_EPOCH": str(about["time"])}
        command = ["dpkg-deb", "--root-owner-group", "-Zxz" if level else "-Znone", "--build", folder, path]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL, env=environment)
    return path


def debian_files(about, files):
    """The installed files with the names and formats that Debian's policy asks for."""
    placed = {}
    for name, content in files.items():
        if "/man/" in name:
            name, content = f"{name}.gz", gzip.compress(content, mtime=0)
        placed[name.replace("site-functions", "vendor-completions")] = content
    # Debian has the text of this licence once for all packages.
    del placed["share/doc/raftctl/LICENSE"]
    placed["share/doc/raftctl/copyright"] = f"""\
Copyright: the authors of raftctl
License: {licence(about)}, in /usr/share/common-licenses/{licence(about)}

COPYRIGHT-rust.html has the notices of Rust's standard library.
""".encode() + placed.pop("share/doc/raftctl/LICENSES-dependencies.txt")
    changelog = f"""\
raftctl ({about["version"]}) unstable; urgency=medium

  * CHANGELOG.md lists the changes.

 -- {MAINTAINER}  {format_datetime(datetime.fromtimestamp(about["time"], timezone.utc))}
"""
    placed["share/doc/raftctl/changelog.gz"] = gzip.compress(changelog.encode(), mtime=0)
    return placed


def put(folder, name, content, permissions=0o644):
    path = Path(folder, name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    path.chmod(permissions)


if __name__ == "__main__":
    try:
        main()
    except subprocess.CalledProcessError as error:  # the command has said why
        sys.exit(f"failed: {' '.join(map(str, error.cmd))}")
