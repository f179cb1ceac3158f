"""The figures must show the harm that no real run has caused yet, and harm that lasts to the end of a row."""

import unittest

from aims import missed_aims
from figures import Observed, Result, cells_of
from journal import Event, Journal


def result_of(events: list[tuple[float, str, str]], versions: dict[str, int]) -> Result:
    journal = Journal()
    journal.events["raftctl/one/0"] = [Event(*event) for event in events]
    observed = Observed(began=10, ended=30, ticks={"tick/1": 11, "tick/2": 12, "tick/3": 13}, versions=versions)
    return {"began": 10, "fault_seconds": 15, "taken_out": [], "cells": cells_of(journal, observed)}


class Figures(unittest.TestCase):
    def test_the_final_keys_show_harm_that_the_client_did_not_notice(self) -> None:
        twice, lost = "put/raftctl/one/0/1", "put/raftctl/one/0/2"
        result = result_of([(1, "holds", "lock"), (11, "put", twice), (12, "put", lost)], {twice: 2})
        self.assertCountEqual(
            missed_aims("follower-cut-off", result, is_generous=True),
            [f"raftctl/one: {figure} is 1" for figure in ["lock_lost", "puts_twice", "puts_lost"]],
        )

    def test_a_failed_call_does_not_end_a_pause(self) -> None:
        result = result_of([(11, "calls", ""), (12, "get-failed", ""), (13, "calls", "")], {})
        self.assertEqual(result["cells"]["raftctl/one"], {"call_pause": [19]})

    def test_a_silent_watch_misses_the_ticks_that_were_written(self) -> None:
        result = result_of([(1, "watches", ""), (11, "tick", "tick/1")], {"tick/1": 1, "tick/2": 1})
        self.assertEqual(result["cells"]["raftctl/one"], {"events_missed": [1], "watch_pause": [18]})
