"""Shows that the judges of a life notice what they should. They need no cluster."""

import json
import unittest

import growth
import kinds
from advice import Complaint, complaint_in
from ledger import Fault, Item, Ledger, Rule, value_of
from live import Result
from logs import claims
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


class LogTest(unittest.TestCase):
    def contradiction(self, *entries):
        claimed = []
        for key, fields in entries:
            claimed += claims({"keys": [{"op": "put", "key": key}], "outcome": "accepted"} | fields)
        return Ledger().contradiction(claimed, final_keys={"kept"})

    def test_a_write_that_never_took_effect_must_be_marked(self):
        self.assertIn("never had it", self.contradiction(("lost", {"committed": True})))
        self.assertIn("never had it", self.contradiction(("lost", {})))
        self.assertEqual(self.contradiction(("lost", {"committed": None}), ("lost", {"committed": False})), "")

    def test_a_write_has_its_effect_once(self):
        self.assertIn("as refused", self.contradiction(("kept", {"outcome": "refused"})))
        self.assertIn("twice", self.contradiction(("kept", {}), ("kept", {})))
        self.assertEqual(self.contradiction(("kept", {}), ("kept", {"outcome": "no_effect"})), "")


class AdviceTest(unittest.TestCase):
    def test_only_complete_commands_without_a_condition_are_pasted(self):
        commands = (
            ("reads", "raftctl explain E0701"),
            ("last_resort", "raftctl member remove n4"),
            ("template", "raftctl cert sign --ca DIR"),
            ("template", "raftctl cluster start n2"),
            ("template", "raftctl cluster up FILE"),
            ("changes", "mv a b; raftctl cluster up -d"),
        )
        remedies = Complaint("E0701", "", commands=commands).remedies({"up FILE": "up prod.yaml"})
        self.assertEqual(remedies, ["raftctl cluster up prod.yaml", "mv a b; raftctl cluster up -d"])

    def test_english_is_never_a_command(self):
        error = {"schema": "raftctl.error/v1", "code": "E0702", "message": "down", "fix": "raftctl cluster start n1"}
        complaint = complaint_in(f"n1 | error[E0611]: stopped\n{json.dumps(error, separators=(',', ':'))}\n")
        self.assertEqual((complaint.code, complaint.remedies({})), ("E0702", []))


class SearchTest(unittest.TestCase):
    def test_seeds_draw_every_kind_that_the_bed_can_have(self):
        drawn = {trait for seed in range(100) for trait in kinds.draw(seed, frozenset({"pair", "large"}))}
        self.assertEqual(drawn, set(kinds.TRAITS) - {"pair", "large"})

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
