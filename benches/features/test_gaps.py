"""Tests the verdicts: `python3 -m unittest discover --start-directory benches/features`."""

import unittest

from bed import Cost
from gaps import Result, gaps_of, growth, worst_first
from model import Job, own

SIZES = (1, 1_000, 10_000)


def verdict(*seconds: float, items: tuple[int, int, int] = SIZES) -> str:
    return growth("job", "cpu_s", items, list(seconds)).verdict


def result(name: str, *seconds: float, has_etcd: bool = False) -> Result:
    costs = {size: Cost(one, 0, one, 0, 0) for size, one in zip(SIZES, seconds, strict=False)}
    return Result(Job(name, own(1_000), "true", "true", etcd=has_etcd), SIZES, SIZES, costs)


class Verdicts(unittest.TestCase):
    def test_linear_and_constant_costs_meet_the_aim(self) -> None:
        self.assertEqual(verdict(1, 1.5, 6), "met")
        self.assertEqual(verdict(1, 1.01, 0.99), "met")

    def test_a_fixed_cost_hides_no_growth(self) -> None:
        self.assertEqual(verdict(1, 1.05, 6), "MISSED")
        self.assertEqual(verdict(1, 1.01, 2), "UNCLEAR")

    def test_a_fixed_number_of_items_may_not_pay_for_the_state(self) -> None:
        self.assertEqual(verdict(0.01, 0.1, 0.12, items=(1, 500, 500)), "met")
        self.assertEqual(verdict(0.01, 0.1, 0.9, items=(1, 500, 500)), "MISSED")

    def test_missing_figures_fail_and_come_first(self) -> None:
        results = [result("slow", 0, 1, 99), result("cut", 0, 1), result("alone", 0, 1, 10, has_etcd=True)]
        gaps = worst_first([gap for one in results for gap in gaps_of(one, {})])
        expected = [("cut", "FAILED"), ("alone", "FAILED"), ("slow", "MISSED"), ("alone", "met")]
        self.assertEqual([(gap.job, gap.verdict) for gap in gaps], expected)
