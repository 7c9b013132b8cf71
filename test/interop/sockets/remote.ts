/**
 * Sockets in another process, which a test operates with lines of JSON. Lyre and pyzmq take the
 * same commands, so each case runs with either on either side. Each command is answered with
 * `{ id, result }` or `{ id, error }`, and each event of a socket is a line `{ socket, event }`.
 * Frames are Base64, and options and events have their names in JavaScript.
 */

import type { Test } from 'tap'
import { type Child, type Line, startProgram } from '../../support/child.ts'
import { Heard } from '../../support/heard.ts'

export type SocketType =
  | 'REQ'
  | 'REP'
  | 'DEALER'
  | 'ROUTER'
  | 'PUB'
  | 'SUB'
  | 'XPUB'
  | 'XSUB'
  | 'PUSH'
  | 'PULL'
  | 'PAIR'
  | 'STREAM'
export type Options = Readonly<Record<string, string | number | boolean>>
export type Frames = readonly (string | Uint8Array)[]

export interface Command {
  readonly id: number
  /** `reset` closes all sockets and begins a new context. Only Lyre has `proxy`. */
  readonly verb:
    | 'open'
    | 'bind'
    | 'connect'
    | 'subscribe'
    | 'unsubscribe'
    | 'send'
    | 'receive'
    | 'proxy'
    | 'close'
    | 'reset'
  /** The number of the socket. */
  readonly socket: number
  readonly args: readonly unknown[]
}

export const ANY_PORT = 'tcp://127.0.0.1:*'

/** The process. It serves many tests, one after the other. */
export class Remote {
  readonly name: string
  readonly #child: Child
  readonly #answers = new Map<number, Heard<Line>>()
  readonly #events = new Map<number, Heard<string>>()
  #lastNumber = 0
  #hasEnded = false

  constructor(t: Test, name: string, [file = '', ...args]: readonly string[]) {
    this.name = name
    this.#child = startProgram(t, file, args)
    // Lines go to those who wait for them. A list of all lines would keep each frame.
    this.#child.heard.add = (line) => {
      if (line.event === undefined) this.#answers.get(line.id)?.add(line)
      else this.#events.get(line.socket)?.add(line.event)
    }
    void this.#child.exited.then(() => {
      this.#hasEnded = true
      for (const answer of this.#answers.values()) answer.add({})
    })
  }

  /** What the process has written to stderr. */
  get errors(): string {
    return this.#child.errors
  }

  async open(type: SocketType, options: Options = {}): Promise<RemoteSocket> {
    const socket = new RemoteSocket(this, ++this.#lastNumber, type)
    this.#events.set(socket.number, socket.events)
    await this.ask('open', socket.number, type, { linger: 0, ...options })
    return socket
  }

  async reset(): Promise<void> {
    this.#events.clear()
    await this.ask('reset', 0)
  }

  /** @returns the result of the command. */
  async ask(verb: Command['verb'], socket: number, ...args: unknown[]): Promise<Line> {
    const command: Command = { id: ++this.#lastNumber, verb, socket, args }
    const answer = new Heard<Line>()
    this.#answers.set(command.id, answer)
    this.#child.send(command)
    const { result, error } = this.#hasEnded
      ? ({} as Line)
      : await answer.next(`${verb} of ${this.name}`)
    this.#answers.delete(command.id)
    if (this.#hasEnded) throw new Error(`${this.name} has ended: ${this.errors}`)
    if (error !== undefined) throw new Error(`${verb} of ${this.name} failed: ${error}`)
    return result
  }
}

export class RemoteSocket {
  readonly #remote: Remote
  readonly number: number
  readonly type: SocketType
  readonly events = new Heard<string>()

  constructor(remote: Remote, number: number, type: SocketType) {
    this.#remote = remote
    this.number = number
    this.type = type
  }

  /** @returns the endpoint. */
  bind(address = ANY_PORT): Promise<string> {
    return this.#remote.ask('bind', this.number, address)
  }

  connect(address: string): Promise<void> {
    return this.#remote.ask('connect', this.number, address)
  }

  subscribe(topic: string): Promise<void> {
    if (this.type === 'XSUB') return this.send([`\x01${topic}`])
    return this.#remote.ask('subscribe', this.number, topic)
  }

  unsubscribe(topic: string): Promise<void> {
    if (this.type === 'XSUB') return this.send([`\x00${topic}`])
    return this.#remote.ask('unsubscribe', this.number, topic)
  }

  send(frames: Frames): Promise<void> {
    const encoded = frames.map((frame) => Buffer.from(frame).toString('base64'))
    return this.#remote.ask('send', this.number, encoded)
  }

  async receive(): Promise<Buffer[]> {
    const encoded: string[] = await this.#remote.ask('receive', this.number)
    return encoded.map((frame) => Buffer.from(frame, 'base64'))
  }

  /** Starts a proxy from this socket to another one of its process. */
  proxyTo(back: RemoteSocket): Promise<void> {
    return this.#remote.ask('proxy', this.number, back.number)
  }

  close(): Promise<void> {
    return this.#remote.ask('close', this.number)
  }

  /** Waits for the next event of that type. */
  async reports(type: string): Promise<void> {
    await this.events.next(`${type} of ${this.#remote.name}`, (event) => event === type)
  }
}
