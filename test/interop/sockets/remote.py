"""Operates sockets of pyzmq for a test. remote.ts describes the commands, and remote-lyre.ts executes the same with Lyre."""

import base64
import json
import os
import re
import select
import sys

import zmq
from zmq.utils.monitor import recv_monitor_message

# The options whose name in libzmq is not their name in JavaScript, in capitals.
OPTIONS = {
    "curvePublicKey": zmq.CURVE_PUBLICKEY,
    "curveSecretKey": zmq.CURVE_SECRETKEY,
    "curveServerKey": zmq.CURVE_SERVERKEY,
    "heartbeatInterval": zmq.HEARTBEAT_IVL,
    "heartbeatTimeToLive": zmq.HEARTBEAT_TTL,
    "mandatory": zmq.ROUTER_MANDATORY,
    "maxMessageSize": zmq.MAXMSGSIZE,
    "receiveHighWaterMark": zmq.RCVHWM,
    "reconnectInterval": zmq.RECONNECT_IVL,
    "sendHighWaterMark": zmq.SNDHWM,
}
EVENTS = {
    zmq.EVENT_DISCONNECTED: "disconnect",
    zmq.EVENT_CONNECT_RETRIED: "connect:retry",
    zmq.EVENT_HANDSHAKE_SUCCEEDED: "handshake",
    zmq.EVENT_HANDSHAKE_FAILED_AUTH: "handshake:error:auth",
}


def tell(line: dict) -> None:
    print(json.dumps(line), flush=True)


def option_of(name: str) -> int:
    return OPTIONS.get(name) or getattr(zmq, re.sub("([A-Z])", r"_\1", name).upper())


class Remote:
    def __init__(self) -> None:
        self.context = zmq.Context()
        self.sockets: dict[int, zmq.Socket] = {}
        self.monitors: dict[int, zmq.Socket] = {}
        # The commands `send` and `receive` whose socket is not ready.
        self.waiting: list[dict] = []

    def open(self, number: int, kind: str, options: dict) -> None:
        socket = self.sockets[number] = self.context.socket(getattr(zmq, kind))
        for name, value in options.items():
            socket.set(option_of(name), value.encode() if isinstance(value, str) else int(value))
        self.monitors[number] = socket.get_monitor_socket(sum(EVENTS), f"inproc://events-{number}")

    def bind(self, number: int, address: str) -> str:
        self.sockets[number].bind(address)
        return self.sockets[number].last_endpoint.decode()

    def connect(self, number: int, address: str) -> None:
        self.sockets[number].connect(address)

    def subscribe(self, number: int, topic: str) -> None:
        self.sockets[number].subscribe(topic)

    def unsubscribe(self, number: int, topic: str) -> None:
        self.sockets[number].unsubscribe(topic)

    def send(self, number: int, frames: list[str]) -> None:
        self.sockets[number].send_multipart([base64.b64decode(frame) for frame in frames])

    def receive(self, number: int) -> list[str]:
        return [base64.b64encode(frame).decode() for frame in self.sockets[number].recv_multipart()]

    def close(self, number: int) -> None:
        self.waiting = [command for command in self.waiting if command["socket"] != number]
        socket = self.sockets.pop(number)
        socket.disable_monitor()
        self.monitors.pop(number).close(0)
        socket.close()

    def reset(self, _: int) -> None:
        for number in list(self.sockets):
            self.close(number)
        self.context.term()
        self.context = zmq.Context()

    def execute(self, command: dict) -> None:
        try:
            result = getattr(self, command["verb"])(command["socket"], *command["args"])
            tell({"id": command["id"], "result": result})
        except zmq.ZMQError as error:
            tell({"id": command["id"], "error": str(error)})

    def serve(self) -> bool:
        """Executes one waiting command, or reports one event. Returns whether there was any."""
        # libzmq takes up a new connection only in a call on its socket, so this asks each socket.
        states = {number: socket.get(zmq.EVENTS) for number, socket in self.sockets.items()}
        for command in self.waiting:
            if states[command["socket"]] & (zmq.POLLOUT if command["verb"] == "send" else zmq.POLLIN):
                self.waiting.remove(command)
                self.execute(command)
                return True
        for number, monitor in self.monitors.items():
            if monitor.get(zmq.EVENTS) & zmq.POLLIN:
                tell({"socket": number, "event": EVENTS[recv_monitor_message(monitor)["event"]]})
                return True
        return False

    def serve_until_input(self) -> None:
        while True:
            if self.serve():
                continue
            signals = [socket.get(zmq.FD) for socket in [*self.sockets.values(), *self.monitors.values()]]
            if 0 in select.select([0, *signals], [], [])[0]:
                return

    def run(self) -> None:
        rest = b""
        while True:
            self.serve_until_input()
            # sys.stdin would keep lines in a buffer that select cannot see.
            chunk = os.read(0, 1 << 20)
            if not chunk:
                sys.exit()
            *lines, rest = (rest + chunk).split(b"\n")
            for command in map(json.loads, lines):
                if command["verb"] in ("send", "receive"):
                    self.waiting.append(command)
                else:
                    self.execute(command)


Remote().run()
