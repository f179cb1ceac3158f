#!/usr/bin/env python3
"""Who waits for whom: client, leader, followers and their disks on one time line, while three nodes take puts.

    benches/trace.py [-o FILE.svg] [--pin] [--threads N] [CONNECTIONSxIN_FLIGHT]        20x50 unless said

Prints for each thread how long it runs, waits for a processor and sleeps, how large and how long the synced writes are,
and what is going on while a processor has nothing to do. With -o, 30 ms are also drawn. With --pin, n1 and n2
run on one processor, n3 and the client on another, which shows what the kernel's choice of processors costs. --threads
is passed to `raftctl bench`. RAFTCTL names the program, `raftctl` unless set.
Needs root and `perf`: the kernel records the switches of threads, so nodes run as they always do.
"""

import argparse
import collections
import glob
import json
import os
import re
import subprocess
import sys
import tempfile
import time

EVENTS = ["sched:sched_switch", "sched:sched_waking", "syscalls:sys_enter_pwrite64", "syscalls:sys_exit_pwrite64"]
RECORDED_S = 1.5
DRAWN_S = 0.03
COLOURS = {"runs": "#0067a5", "waits for a processor": "#f0b429", "writes": "#b84a00"}
LINE = re.compile(r"\s*(.*?)\s+(-?\d+)/(-?\d+)\s+\[(\d+)\]\s+([\d.]+):\s+(\S+):\s+(.*)")


def pin(home, client):
    """Keeps the event loops of the nodes and the threads of the client on fixed processors. A new cluster is led by n1."""
    first, second = sorted(os.sched_getaffinity(0))[:2]
    for node, core in {"n1": first, "n2": first, "n3": second}.items():
        with open(glob.glob(f"{home}/*/nodes/{node}/run.json")[0], encoding="utf-8") as file:
            os.sched_setaffinity(json.load(file)["pid"], {core})
    for thread in os.listdir(f"/proc/{client}/task"):
        os.sched_setaffinity(int(thread), {second})


def record(options):
    """Runs the load, and returns its report, the id of the client's process and the lines of the trace."""
    connections, in_flight = options.shape.split("x")
    with tempfile.TemporaryDirectory(dir="/var/tmp") as home:
        words = ["bench", "--local", "3", "--no-session", "--mix", "put", "--keys", "10000", "-o", "json"]
        words += ["--connections", connections, "--in-flight", in_flight, "--warm-up", "500ms", "--duration", "4s"]
        words += ["--threads", options.threads]
        program = os.environ.get("RAFTCTL", "raftctl")
        load = subprocess.Popen([program, *words], stdout=subprocess.PIPE, env={**os.environ, "RAFTCTL_HOME": home})
        time.sleep(1)
        if options.pin:
            pin(home, load.pid)
        time.sleep(0.5)
        trace = ["-q", "-a", "-m", "32M", "-o", f"{home}/trace", *(f"-e{event}" for event in EVENTS)]
        subprocess.run(["perf", "record", *trace, "sleep", str(RECORDED_S)], check=True)
        report = json.loads(load.communicate()[0])
        script = ["perf", "script", "-i", f"{home}/trace", "-F", "comm,pid,tid,cpu,time,event,trace"]
        return report, load.pid, subprocess.run(script, check=True, capture_output=True, text=True).stdout.splitlines()


def spans_of(lines):
    """The spans (from, to) of each (thread, state), the bytes that each thread has written, and name and process of each."""
    spans, open_since = collections.defaultdict(list), {}
    written, threads = collections.Counter(), {}

    def end(key, now):
        if key in open_since:
            spans[key].append((open_since.pop(key), now))

    for found in filter(None, map(LINE.match, lines)):
        name, process, thread, core, now, event, fields = found.groups()
        thread, now = int(thread), float(now)
        threads[thread] = (name, int(process))
        if event == "sched:sched_switch":
            before, state, after = re.search(r"prev_pid=(\d+).*prev_state=(\S+).*next_pid=(\d+)", fields).groups()
            before, after = (int(one) or f"core {core}" for one in (before, after))
            end((before, "runs"), now)
            end((after, "waits for a processor"), now)
            open_since[after, "runs"] = now
            if state.startswith("R"):
                open_since[before, "waits for a processor"] = now
        elif event == "sched:sched_waking":
            woken = int(re.search(r" pid=(\d+)", fields)[1])
            if (woken, "runs") not in open_since:
                open_since[woken, "waits for a processor"] = now
        elif event.endswith("enter_pwrite64"):
            open_since[thread, "writes"] = now
        elif (thread, "writes") in open_since:
            written[thread] += int(fields, 16)
            end((thread, "writes"), now)
    return spans, written, threads


def length(spans):
    return sum(to - since for since, to in spans)


def lanes_of(spans, threads, client):
    """The threads that matter, by a name for each. The leader is the node whose turn works most."""
    busiest = lambda process, name=None: max(
        (one for one, (its_name, its) in threads.items() if its == process and name in (None, its_name)),
        key=lambda one: length(spans[one, "runs"]),
    )
    nodes = {process for name, process in threads.values() if name == "journal"}
    nodes = sorted(nodes, key=lambda process: -length(spans[busiest(process), "runs"]))
    lanes = {"client": busiest(client)}
    for role, process in zip(["leader", "follower 1", "follower 2"], nodes):
        lanes |= {role: busiest(process), f"{role}, disk": busiest(process, "journal")}
    return lanes


def idle_time(spans, lanes):
    """The time of idle processors, by the number of nodes that wait for their disks meanwhile, and the part of it in
    which a thread waits for a processor."""
    counted = [(key, "idle") for key in spans if isinstance(key[0], str) and key[1] == "runs"]
    counted += [((thread, "writes"), "disks") for name, thread in lanes.items() if name.endswith("disk")]
    counted += [((thread, "waits for a processor"), "ready") for thread in lanes.values()]
    steps = sorted((at, kind, step) for key, kind in counted for span in spans[key] for at, step in zip(span, (1, -1)))
    now, idle, unused, last = collections.Counter(), collections.Counter(), 0, 0
    for at, kind, step in steps:
        idle[now["disks"]] += now["idle"] * (at - last)
        unused += min(now["idle"], now["ready"]) * (at - last)
        now[kind] += step
        last = at
    return idle, unused


def draw(path, spans, lanes, begin):
    x = lambda at: 130 + 1050 * min(max(at - begin, 0), DRAWN_S) / DRAWN_S
    cores = sorted({thread for thread, _ in spans if isinstance(thread, str)})
    rows = list(lanes.items()) + [(f"{core} idles", core) for core in cores]
    height = 26 * len(rows) + 60
    out = [f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 1200 {height}" font-family="sans-serif" font-size="13">']
    out.append(f'<rect width="1200" height="{height}" fill="#fff"/>')
    for place, (state, colour) in enumerate(COLOURS.items()):
        out.append(f'<text x="{130 + 170 * place}" y="18" fill="{colour}">■ {state}</text>')
    for row, (name, thread) in enumerate(rows):
        out.append(f'<text x="122" y="{45 + 26 * row}" text-anchor="end">{name}</text>')
        for state in ["runs"] if thread in cores else reversed(COLOURS):
            colour = "#999" if thread in cores else COLOURS[state]
            bars = (f"M{x(since):.1f} {40 + 26 * row}H{x(to):.1f}" for since, to in spans[thread, state] if x(to) > x(since))
            out.append(f'<path d="{"".join(bars)}" stroke="{colour}" stroke-width="18"/>')
    for ms in range(0, int(DRAWN_S * 1000) + 1, 5):
        out.append(f'<text x="{x(begin + ms / 1000):.0f}" y="{height - 8}" text-anchor="middle" fill="#555">{ms} ms</text>')
    with open(path, "w", encoding="utf-8") as file:
        file.write("\n".join(out + ["</svg>", ""]))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("shape", nargs="?", default="20x50")
    parser.add_argument("-o", dest="picture")
    parser.add_argument("--pin", action="store_true")
    parser.add_argument("--threads", default="1")
    options = parser.parse_args()
    try:
        report, client, lines = record(options)
    except (FileNotFoundError, subprocess.CalledProcessError) as error:
        sys.exit(f"cannot record a trace: {error}. This needs raftctl, perf (linux-perf on Debian) and root")
    spans, written, threads = spans_of(lines)
    lanes = lanes_of(spans, threads, client)
    times = [at for found in spans.values() for span in found for at in span]
    whole = max(times) - min(times)
    print(f"{report['ops_per_second']:,.0f} puts/s\n")
    print("| thread | runs | waits for a processor | writes | one write |\n| --- | --: | --: | --: | --: |")
    for name, thread in lanes.items():
        shares = " | ".join(f"{length(spans[thread, state]) / whole:.0%}" for state in COLOURS)
        writes = spans[thread, "writes"]
        one = f"{written[thread] / len(writes) / 1024:.0f} KiB, {length(writes) / len(writes) * 1e3:.2f} ms" if writes else ""
        print(f"| {name} | {shares} | {one} |")
    idle, unused = idle_time(spans, lanes)
    share = lambda seconds: f"{seconds / whole / os.cpu_count():.0%}"
    print(f"\nProcessors idle for {share(sum(idle.values()))} of their time:")
    print(", ".join(f"{share(idle[disks])} while {disks} nodes write" for disks in sorted(idle)))
    print(f"{share(unused)} although one of these threads waits for a processor")
    if options.picture:
        draw(options.picture, spans, lanes, min(times) + whole / 2)


if __name__ == "__main__":
    main()
