"""Shows that the judges of a life notice what they should. They need no cluster."""

import unittest

import growth
from advice import commands_in, complaint_in, option_in
from ledger import Fault, Item, Ledger, Rule, value_of
from live import Result
from search import shorten


def state(*keys):
    return {key: Item(value_of(key), 1) for key in keys}


class LedgerTest(unittest.TestCase):
    def setUp(self):
        self.ledger = Ledger()
        for time, key in [(10, "a"), (20, "b"), (30, "c")]:
            self.ledger.send("web", key, time)
            self.ledger.acknowledge(key, revision=time, now=time + 1)

    def broken_rule(self, items, complete_until=100):
        try:
            self.ledger.judge(items, complete_until)
        except Fault as fault:
            return fault.rule
        return None

    def test_only_an_announced_loss_is_excused(self):
        self.assertEqual(self.broken_rule(state("a", "c")), Rule.LOST_WRITE)
        self.assertIsNone(self.broken_rule(state("a"), complete_until=15))
        self.ledger.give_up(complete_until=15, lost_at=25)
        self.assertIsNone(self.broken_rule(state("a", "c")))
        self.assertEqual(self.broken_rule(state("b", "c")), Rule.LOST_WRITE)
        self.assertEqual(self.broken_rule(state("a", "b")), Rule.LOST_WRITE)

    def test_values_and_versions_count(self):
        self.assertEqual(self.broken_rule(state("a", "b") | {"c": Item("x", 1)}), Rule.WRONG_VALUE)
        self.assertEqual(self.broken_rule(state("a", "b") | {"c": Item(value_of("c"), 2)}), Rule.APPLIED_TWICE)

    def test_an_unknown_outcome_may_go_either_way_but_a_refusal_may_not(self):
        self.ledger.send("web", "d", 40)
        self.assertIsNone(self.broken_rule(state(*"abc")))
        self.assertIsNone(self.broken_rule(state(*"abcd")))
        self.ledger.refuse("d")
        self.assertEqual(self.broken_rule(state(*"abcd")), Rule.REFUSED_WRITE)

    def test_a_revision_must_rise(self):
        self.ledger.send("web", "d", 40)
        self.ledger.acknowledge("d", revision=30, now=41)
        self.assertEqual(self.broken_rule(state(*"abcd")), Rule.FALLING_REVISION)


class AdviceTest(unittest.TestCase):
    def test_commands_are_cut_out_of_sentences(self):
        for advice, commands in [
            ("see `raftctl explain E0701`, then run `cluster up FILE`", ["raftctl cluster up prod.yaml"]),
            ("replace it: mv a b; raftctl cluster up -d; then wait", ["mv a b; raftctl cluster up -d"]),
            ("raftctl cluster up --restore 'a; b', or wait", ["raftctl cluster up --restore 'a; b'"]),
            ("raftctl cert sign --ca DIR", []),
            ("start it; only if it is gone: raftctl member remove n4", []),
        ]:
            self.assertEqual(commands_in(advice, {"FILE": "prod.yaml"}), commands)

    def test_the_error_of_a_quoted_log_is_not_that_of_the_command(self):
        complaint = complaint_in("n1 | error[E0611]: stopped\nerror[E0214]: not confirmed\n  try:   use --yes\n")
        self.assertEqual((complaint.code, option_in(complaint.advice)), ("E0214", "--yes"))


class SearchTest(unittest.TestCase):
    def test_a_failure_keeps_only_the_steps_that_break_the_same_rule(self):
        def replay(steps):
            return Result(steps, rule="lost" if {"c", "h"} <= set(steps) else "another rule")

        self.assertEqual(shorten(replay(list("abcdefghijk")), replay, 60).steps, list("chk"))

    def test_a_soak_tells_a_leak_from_peaks_and_from_too_few_samples(self):
        def is_bounded(descriptors, minutes=120):
            steady = dict.fromkeys([*growth.TOLERANCES, "logs_kib"], 100)
            samples = [steady | {"minute": minute, "descriptors": descriptors(minute)} for minute in range(minutes)]
            return growth.judge(samples)[1]

        self.assertTrue(is_bounded(lambda minute: 500 if minute % 5 == 0 else min(minute, 25)))
        self.assertFalse(is_bounded(lambda minute: 100 + minute // 4))
        self.assertFalse(is_bounded(lambda minute: 100, minutes=35))
