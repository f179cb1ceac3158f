"""The kinds of clusters. A kind is one shape, and any of the features."""

from random import Random

# The roles of the first nodes. A pair has a witness.
SHAPES = {
    "one-node": ["voter"],
    "pair": ["voter"] * 2,
    "three": ["voter"] * 3,
    "learners": ["voter"] * 3 + ["learner"],
}
# The share of lives that have each feature. A large cluster costs several times the CPU time of another.
FEATURES = {"passwords": 0.35, "external-ca": 0.3, "program": 0.3, "large": 0.1}
TRAITS = [*SHAPES, *FEATURES]
# No seed draws this feature. It is the control for power cuts.
NO_SYNCS = "no-syncs"
# Nor this one. It gives the soak a memory limit without the data of a large cluster.
LIMITED = "limited"


def draw(seed: int, lacks: frozenset[str]) -> list[str]:
    random = Random(f"kind {seed}")
    shape = random.choice([shape for shape in SHAPES if shape not in lacks])
    return [shape, *(name for name, share in FEATURES.items() if random.random() < share and name not in lacks)]


def shape_of(kind: list[str]) -> str:
    return next((shape for shape in SHAPES if shape in kind), "three")
