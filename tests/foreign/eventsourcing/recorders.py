"""Recorders for the package `eventsourcing`, over the JSON form of quorate.v1.Streams."""

from __future__ import annotations

import json
from base64 import b64decode, b64encode
from collections.abc import Iterator, Sequence
from http.client import HTTPConnection, HTTPResponse
from itertools import islice
from typing import Any, Self
from uuid import UUID

from eventsourcing.dcb import api as dcb
from eventsourcing.persistence import (
    AggregateRecorder,
    ApplicationRecorder,
    IntegrityError,
    Notification,
    OperationalError,
    ProcessRecorder,
    StoredEvent,
    Subscription,
    Tracking,
)

Json = dict[str, Any]


class Streams:
    """The event streams of one keyspace."""

    def __init__(self, endpoint: str, keyspace: str) -> None:
        self.endpoint, self.keyspace = endpoint, keyspace

    def open(self, method: str, request: Json) -> HTTPResponse:
        connection = HTTPConnection(self.endpoint, timeout=60)
        headers = {"quorate-keyspace": self.keyspace, "connection": "close"}
        connection.request("POST", f"/quorate.v1.{method}", json.dumps(request), headers)
        response = connection.getresponse()
        if response.status != 200:
            with response:
                error = IntegrityError if response.status == 409 else OperationalError
                raise error(json.load(response)["message"])
        return response

    def call(self, method: str, request: Json) -> Json:
        with self.open(method, request) as response:
            answer: Json = json.load(response)
            return answer

    def append(self, request: Json) -> list[int]:
        answer = self.call("Streams/Append", request)
        if answer.get("duplicate"):
            raise IntegrityError("these events are recorded already")
        return [int(position) for position in answer.get("positions", [])]

    def pages(self, request: Json) -> Iterator[Json]:
        while True:
            page = self.call("Streams/Read", request)
            yield page
            if not page.get("more"):
                return
            request["before" if request.get("backwards") else "after"] = page["next"]

    def read(self, request: Json) -> Iterator[Json]:
        for page in self.pages(request):
            yield from page.get("records", [])

    def subscribe(self, selection: Json, after: int | None) -> Iterator[Json]:
        request = {"selection": selection, "after": after or 0}
        with self.open("Streams/Subscribe", request) as response:
            for line in response:
                yield from json.loads(line)["result"].get("records", [])


def text(data: bytes) -> str:
    return b64encode(data).decode()


def of_topics(topics: Sequence[str]) -> Json:
    return {"query": [{"types": list(topics)}]}


def notification(record: Json) -> Notification:
    event = record["event"]
    return Notification(
        id=int(record["position"]),
        originator_id=UUID(event["stream"]),
        originator_version=int(b64decode(event["metadata"])),
        topic=event["type"],
        state=b64decode(event.get("data", "")),
    )


class Aggregates(AggregateRecorder):
    """A stream for each aggregate.

    The package lets an aggregate begin at any version, so its versions are in the metadata.
    The event id makes each version unique.
    """

    def __init__(self, streams: Streams) -> None:
        self.streams = streams

    def insert(self, stored: Sequence[StoredEvent], tracking: Tracking | None) -> list[int]:
        events = [
            {
                "id": f"{event.originator_id}/{event.originator_version}",
                "stream": str(event.originator_id),
                "type": event.topic,
                "data": text(event.state),
                "metadata": text(str(event.originator_version).encode()),
            }
            for event in stored
        ]
        if len({event["id"] for event in events}) < len(events):
            raise IntegrityError("two events have the same version")
        request: Json = {"events": events}
        if tracking:
            source, position = tracking.application_name, tracking.notification_id
            request["tracking"] = {"source": source, "position": position}
        return self.streams.append(request) if events or tracking else []

    def insert_events(
        self, stored_events: Sequence[StoredEvent], **kwargs: Any
    ) -> Sequence[int] | None:
        self.insert(stored_events, None)
        return None

    def select_events(
        self,
        originator_id: UUID | str,
        *,
        gt: int | None = None,
        lte: int | None = None,
        desc: bool = False,
        limit: int | None = None,
    ) -> Sequence[StoredEvent]:
        request = {"selection": {"streams": [str(originator_id)]}, "backwards": desc}
        events = (
            StoredEvent(it.originator_id, it.originator_version, it.topic, it.state)
            for it in map(notification, self.streams.read(request))
            if (gt is None or it.originator_version > gt)
            and (lte is None or it.originator_version <= lte)
        )
        return list(islice(events, limit))


class Process(Aggregates, ProcessRecorder):
    """Adds the order of all events, subscriptions and tracking."""

    def insert_events(self, stored_events: Sequence[StoredEvent], **kwargs: Any) -> Sequence[int]:
        return self.insert(stored_events, kwargs.get("tracking"))

    def select_notifications(
        self,
        start: int | None,
        limit: int,
        stop: int | None = None,
        topics: Sequence[str] = (),
        *,
        inclusive_of_start: bool = True,
    ) -> Sequence[Notification]:
        request = {
            "selection": of_topics(topics),
            "after": max((start or 0) - inclusive_of_start, 0),
            "before": 0 if stop is None else stop + 1,
            "limit": limit,
        }
        return list(islice(map(notification, self.streams.read(request)), limit))

    def max_notification_id(self) -> int | None:
        return int(self.streams.call("Streams/Read", {"limit": 1}).get("head", 0)) or None

    def subscribe(
        self, gt: int | None = None, topics: Sequence[str] = ()
    ) -> Subscription[ApplicationRecorder]:
        return Notifications(self, gt, topics)

    def insert_tracking(self, tracking: Tracking) -> None:
        self.insert([], tracking)

    def max_tracking_id(self, application_name: str) -> int | None:
        tracking = self.streams.call("Streams/GetTracking", {"source": application_name})
        return int(tracking.get("position", 0)) or None


class Notifications(Subscription[ApplicationRecorder]):
    def __init__(self, recorder: Process, gt: int | None, topics: Sequence[str]) -> None:
        super().__init__(recorder, gt, topics)
        self.records = recorder.streams.subscribe(of_topics(topics), gt)

    def __next__(self) -> Notification:
        if self._has_been_stopped:
            raise StopIteration
        return notification(next(self.records))


def of_query(query: dcb.DCBQuery | None) -> Json:
    items = query.items if query else []
    return {"query": [{"types": item.types, "tags": item.tags} for item in items]}


def sequenced(record: Json) -> dcb.DCBSequencedEvent:
    event = record["event"]
    data, tags = b64decode(event.get("data", "")), event.get("tags", [])
    return dcb.DCBSequencedEvent(dcb.DCBEvent(event["type"], data, tags), int(record["position"]))


class Boundaries(dcb.DCBRecorder):
    """Events without streams, appended under conditions over queries."""

    def __init__(self, streams: Streams) -> None:
        self.streams = streams

    def read(
        self,
        query: dcb.DCBQuery | None = None,
        *,
        after: int | None = None,
        limit: int | None = None,
    ) -> dcb.DCBReadResponse:
        request = {"selection": of_query(query), "after": after or 0, "limit": limit or 0}
        if limit is not None:
            records = list(islice(self.streams.read(request), limit))
            return Events(records, int(records[-1]["position"]) if records else None)
        pages = list(self.streams.pages(request))
        records = [record for page in pages for record in page.get("records", [])]
        return Events(records, int(pages[-1].get("head", 0)) or None)

    def append(
        self, events: Sequence[dcb.DCBEvent], condition: dcb.DCBAppendCondition | None = None
    ) -> int:
        request: Json = {
            "events": [{"type": it.type, "tags": it.tags, "data": text(it.data)} for it in events]
        }
        if condition:
            selection = of_query(condition.fail_if_events_match)
            request["condition"] = {"fail_if_match": selection, "after": condition.after or 0}
        return self.streams.append(request)[-1]

    def subscribe(
        self, query: dcb.DCBQuery | None = None, *, after: int | None = None
    ) -> dcb.DCBSubscription[Self]:
        return NewEvents(self, self.streams.subscribe(of_query(query), after))


class Events(dcb.DCBReadResponse):
    def __init__(self, records: list[Json], head: int | None) -> None:
        self.records, self.last = iter(records), head

    @property
    def head(self) -> int | None:
        return self.last

    def __next__(self) -> dcb.DCBSequencedEvent:
        return sequenced(next(self.records))


class NewEvents(dcb.DCBSubscription[Any]):
    def __init__(self, recorder: Boundaries, records: Iterator[Json]) -> None:
        super().__init__(recorder)
        self.records = records

    def __next__(self) -> dcb.DCBSequencedEvent:
        if self._has_been_stopped:
            raise StopIteration
        return sequenced(next(self.records))
