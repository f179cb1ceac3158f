"""Turns costs into gaps, and orders them."""

from dataclasses import dataclass, field

from bed import Cost
from model import Job

GROWTH_AIM = 1.5
# A difference below this part of the fixed cost, or below these seconds, is noise.
NOISE_PART = 0.1
NOISE_S = {"cpu_s": 0.002, "wall_s": 0.05}
TITLES = {"cpu_s": "CPU", "wall_s": "wall"}
ORDER = ["FAILED", "MISSED", "UNCLEAR", "met"]


@dataclass
class Result:
    job: Job
    sizes: tuple[int, int, int]
    items: tuple[int, int, int]
    # By size.
    costs: dict[int, Cost] = field(default_factory=dict)
    # At the large size.
    etcd: Cost | None = None
    failures: list[str] = field(default_factory=list)

    @property
    def large(self) -> Cost | None:
        return self.costs.get(self.sizes[-1])


@dataclass(frozen=True)
class Gap:
    job: str
    what: str
    verdict: str
    ratio: float | None = None
    aim: float = 1


def judged(job: str, what: str, ratio: float, aim: float) -> Gap:
    return Gap(job, what, "met" if ratio <= aim else "MISSED", ratio, aim)


def growth(job: str, clock: str, items: tuple[int, int, int], seconds: list[float]) -> Gap:
    """The cost of an item at the large size, divided by that at the small size, both without the fixed cost."""
    what = f"growth, {TITLES[clock]}"
    noise = max(NOISE_S[clock], NOISE_PART * seconds[0])
    small, large = seconds[1] - seconds[0], seconds[2] - seconds[0]
    more_items = (items[2] - items[0]) / (items[1] - items[0])
    if max(small, large) < noise:
        return Gap(job, f"{what}: none, all is fixed cost", "met", None, GROWTH_AIM)
    least = max(large, 0) / (max(small, 0) + noise) / more_items
    doubt = "MISSED" if least > GROWTH_AIM else "UNCLEAR"
    if small < noise:
        return Gap(job, f"{what}: at least", doubt, least, GROWTH_AIM)
    ratio = max(large, 0) / small / more_items
    return Gap(job, what, "met" if ratio <= GROWTH_AIM else doubt, ratio, GROWTH_AIM)


def gaps_of(result: Result, results: dict[str, Result]) -> list[Gap]:
    job, name = result.job, result.job.name
    gaps = [Gap(name, failure, "FAILED") for failure in result.failures]
    if len(result.costs) < len(result.sizes):
        return gaps or [Gap(name, "was not measured", "FAILED")]
    rivals = [("etcd", result.etcd, job.etcd_aim)] if job.etcd else []
    if job.against:
        rivals.append((f"`{job.against[0]}`", results[job.against[0]].large, job.against[1]))
    gaps += [Gap(name, f"{rival} has no figure", "FAILED") for rival, cost, _ in rivals if not cost]
    for clock in ["cpu_s", "wall_s"] if job.waits else ["cpu_s"]:
        seconds = [getattr(result.costs[size], clock) for size in result.sizes]
        gaps.append(growth(name, clock, result.items, seconds))
        for rival, cost, aim in rivals:
            if cost:
                gaps.append(judged(name, f"against {rival}, {TITLES[clock]}", seconds[2] / getattr(cost, clock), aim))
    return gaps


def worst_first(gaps: list[Gap]) -> list[Gap]:
    return sorted(gaps, key=lambda gap: (ORDER.index(gap.verdict), -(gap.ratio or 0) / gap.aim))
