"""What raftctl aims for in each row."""

from collections.abc import Iterator

from figures import Cell, Result, percentile_95

PAUSE_SECONDS_MAX = 3
GENEROUS_PAUSE_SECONDS_MAX = 12


def missed_aims(row: str, result: Result, is_generous: bool) -> Iterator[str]:
    cells = result["cells"]
    for name, cell in cells.items():
        for figure in figures_that_must_be_zero(row, name, cell):
            if any(cell[figure]):
                yield f"{name}: {figure} is {sum(cell[figure])}"
    if row == "control" and result["taken_out"]:
        yield f"the balancer took out {result['taken_out']}"
    if row == "no-leader" or "go/three" not in cells:
        return

    go = movable_go_clients(result)
    if not is_generous and sum(go["lease5_lost"]) > len(go["lease5_lost"]) / 100:
        yield f"Go lost {sum(go['lease5_lost'])} of {len(go['lease5_lost'])} leases of 5 s"
    if row.endswith(("cut-off", "frozen-disk")):
        limit = GENEROUS_PAUSE_SECONDS_MAX if is_generous else PAUSE_SECONDS_MAX
        # Calls have no such aim, because a put that the node has already submitted waits for its deadline.
        if percentile_95(go["watch_pause"]) >= limit:
            yield f"Go's watches paused for {percentile_95(go['watch_pause'])} s, which is not below {limit} s"
    # The retry text is undocumented, so only the real library shows that it works.
    if row.endswith("cut-off") and not any(go["repeats"]):
        yield "Go repeated no put after the retry text"


def figures_that_must_be_zero(row: str, name: str, cell: Cell) -> Iterator[str]:
    if "puts" in cell:
        yield "puts_lost"
        # The Node.js library repeats a put even if its outcome is unknown.
        if not name.startswith("nodejs/"):
            yield "puts_twice"
    if row == "control":
        yield from cell.keys() & {"refusals", "reconnections", "puts_failed"}
    if row == "no-leader":
        return
    if name in ("go/three", "go/balancer"):
        yield from ["lease10_lost", "lock_lost", "events_missed"]
    if name.startswith(("raftctl/", "guide-")):
        yield "lock_lost"
    if name == "patroni/three":
        yield "demotions"


def movable_go_clients(result: Result) -> Cell:
    """The Go clients that have another node to go to."""
    three, balancer = result["cells"]["go/three"], result["cells"]["go/balancer"]
    return {figure: three[figure] + balancer[figure] for figure in three}
