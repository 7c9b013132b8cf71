"""A program of sockets-task.ts for pyzmq, with blocking calls and the defaults of the library."""

import json
import statistics
import sys
import time

import zmq

role, size, address, public_key, secret_key = sys.argv[1:]
content = b"*" * int(size)
socket = zmq.Context().socket(getattr(zmq, role.upper()))


def tell(event: str, **fields: object) -> None:
    print(json.dumps({"event": event, **fields}), flush=True)


def receive() -> None:
    if len(socket.recv()) != len(content):
        sys.exit("a message has another size")


def pull(count: int) -> None:
    for _ in range(count):
        receive()
    tell("done")


def push(count: int) -> None:
    for _ in range(count):
        socket.send(content)
    tell("done")


def reply(count: int) -> None:
    for _ in range(count):
        receive()
        socket.send(content)
    tell("done")


def request(count: int) -> None:
    durations = []
    for _ in range(count):
        sent_at = time.perf_counter()
        socket.send(content)
        receive()
        durations.append(time.perf_counter() - sent_at)
    tell("done", p50Us=statistics.median(durations) * 1e6)


binds = role in ("pull", "rep")
if public_key:
    socket.curve_secretkey = secret_key.encode()
    if binds:
        socket.curve_server = True
    else:
        socket.curve_publickey = socket.curve_serverkey = public_key.encode()
(socket.bind if binds else socket.connect)(address)
tell("ready", addresses=[socket.last_endpoint.decode()])

run = {"pull": pull, "push": push, "rep": reply, "req": request}[role]
for line in sys.stdin:
    if line.startswith("run "):
        run(int(line[4:]))
    else:
        tell("used", cpuMs=time.process_time() * 1e3)
socket.close(linger=0)
