"""What a job is."""

from dataclasses import dataclass

from bed import Step


@dataclass(frozen=True)
class Given:
    """The state in which a job begins."""

    # The small size. The large one is ten times as much.
    size: int
    steps: tuple[Step, ...]
    # Its jobs leave it as it is, so they share one bed and can be repeated.
    is_shared: bool = False
    # The three sizes, where ten times as much is impossible. They ignore `--scale`.
    fixed_sizes: tuple[int, int, int] | None = None

    def sizes(self, scale: float) -> tuple[int, int, int]:
        """The first size shows the fixed cost."""
        small = max(2, round(self.size * scale))
        return self.fixed_sizes or (1, small, 10 * small)


def own(size: int, *steps: Step) -> Given:
    return Given(size, steps)


def shared(size: int, *steps: Step) -> Given:
    return Given(size, steps, is_shared=True)


@dataclass(frozen=True)
class Job:
    name: str
    given: Given
    # The measured step.
    do: Step
    # Proof of the work. A function in `do` may check its answers itself.
    check: Step | None = None
    # A step before each measurement.
    before: Step | None = None
    # The same job on etcd, or True if `do` works there too.
    etcd: Step | bool = False
    # The number of items, if it is fixed and only the state around them grows.
    items: int | None = None
    # Aim for the cost on raftctl, divided by that on etcd.
    etcd_aim: float = 1
    # Another job, and the aim for this job's cost divided by that one's.
    against: tuple[str, float] | None = None
    # The user waits for timers or other processes, so the wall time is judged too.
    waits: bool = False

    def __post_init__(self) -> None:
        assert self.check or callable(self.do), f"the job {self.name} has a check"

    def count(self, sizes: tuple[int, int, int], scale: float) -> tuple[int, int, int]:
        """The number of items at each size."""
        if self.items is None:
            return sizes
        items = max(2, round(self.items * min(scale, 1)))
        return 1, items, items
