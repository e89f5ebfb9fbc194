"""Runs the reusable test cases of the package `eventsourcing`: python3 cases.py HOST:PORT."""

import sys
import unittest
from uuid import uuid4

from eventsourcing.dcb import tests as boundaries
from eventsourcing.tests import persistence

from recorders import Aggregates, Boundaries, Process, Streams


def new_keyspace() -> Streams:
    """Each case expects an empty log."""
    streams = Streams(sys.argv[1], f"cases-{uuid4().hex}")
    streams.call("Keyspace/Create", {"name": streams.keyspace})
    return streams


class AggregateCases(persistence.AggregateRecorderTestCase):
    def create_recorder(self) -> Aggregates:
        return Aggregates(new_keyspace())


class ApplicationCases(persistence.ApplicationRecorderTestCase[Process]):
    def create_recorder(self) -> Process:
        return Process(new_keyspace())

    def test_insert_subscribe(self) -> None:
        self.optional_test_insert_subscribe()


class TrackingCases(persistence.TrackingRecorderTestCase):
    def create_recorder(self) -> Process:
        return Process(new_keyspace())


class ProcessCases(persistence.ProcessRecorderTestCase):
    def create_recorder(self) -> Process:
        return Process(new_keyspace())


class NonInterleavingCases(persistence.NonInterleavingNotificationIDsBaseCase):
    def create_recorder(self) -> Process:
        return Process(new_keyspace())


class BoundaryCases(boundaries.DCBRecorderTestCase):
    def test_append_read(self) -> None:
        self._test_append_read(Boundaries(new_keyspace()))

    def test_append_subscribe(self) -> None:
        self._test_append_subscribe(Boundaries(new_keyspace()))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], buffer=True)
