"""The package py-consul with its defaults: python3 client.py HOST:PORT"""

import sys
import threading

import consul  # type: ignore[import-untyped]


def main(address: str) -> None:
    host, port = address.split(":")
    client = consul.Consul(host=host, port=int(port))

    assert client.kv.put("py/a", b"\x00\xff", flags=7)
    index, entry = client.kv.get("py/a")
    assert (entry["Value"], entry["Flags"]) == (b"\x00\xff", 7)
    threading.Timer(0.1, client.kv.put, ("py/a", "next")).start()
    later, entry = client.kv.get("py/a", index=index, wait="60s")
    assert int(later) > int(index) and entry["Value"] == b"next"

    first, second = (client.session.create(ttl=10, lock_delay=0) for _ in range(2))
    assert client.kv.put("py/lock", "1", acquire=first)
    assert not client.kv.put("py/lock", "2", acquire=second)
    assert client.session.renew(first)["ID"] == first
    assert client.session.destroy(first)
    assert client.kv.put("py/lock", "2", acquire=second)

    # The member's own port is the target of the check.
    check = consul.Check.http(f"http://{address}/v1/status/leader", "200ms")
    assert client.agent.service.register("py-web", port=80, tags=["v1"], check=check)
    index, instances = client.health.service("py-web", passing=True, tag="v1")
    if not instances:
        _, instances = client.health.service(
            "py-web", passing=True, tag="v1", index=index, wait="60s"
        )
    assert [instance["Service"]["Port"] for instance in instances] == [80]
    assert client.agent.service.deregister("py-web")
    assert "py-web" not in client.catalog.services()[1]

    results = client.txn.put([{"KV": {"Verb": "get-tree", "Key": "py/"}}])["Results"]
    assert [result["KV"]["Key"] for result in results] == ["py/a", "py/lock"]
    print("ok py-consul")


if __name__ == "__main__":
    main(sys.argv[1])
