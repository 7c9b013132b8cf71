/**
 * The contract of src/host/host.ts as a suite of tests. Run it on each new kind of Host: code that
 * uses a Host must not notice a difference.
 */

import type { Test } from 'tap'
import type {
  Address,
  DatagramHandlers,
  DatagramOptions,
  DatagramSocket,
  Host,
  Stream,
  StreamHandlers,
  StreamServer,
} from '../../src/host/host.ts'
import { Heard } from '../support/heard.ts'
import { concat, digest, pattern } from '../support/octets.ts'
import { IS_WINDOWS } from '../support/platform.ts'
import { ciphersCompliance } from './ciphers.ts'
import { diskCompliance } from './disk.ts'
import { multicastDnsCompliance } from './mdns.ts'

export interface HostUnderTest {
  readonly host: Host
  /** An address of the host on which servers can listen. */
  readonly address: string
  /** The same for IPv6, if the host has it, in canonical text. */
  readonly ipv6?: string
  /** The address of datagrams for all sockets at a port, if the network has one. */
  readonly broadcast: string | undefined
  /** A free UDP port. */
  freePort(): Promise<number>
  /** Resolves to the next error given to surface(), as the host's process sees it. */
  surfaced(t: Test): Promise<unknown>
}

/** A host can write data into memory of the receiver, or pass its own chunks. */
type Way = 'received' | 'filled'
const WAYS: readonly Way[] = ['received', 'filled']
type StreamsUnderTest = HostUnderTest & { readonly way?: Way }

const MIB = 2 ** 20

/** Runs the suite: `t` gets a subtest for each behaviour. */
export async function hostCompliance(t: Test, subject: HostUnderTest): Promise<void> {
  await t.test('clock', (t) => clock(t, subject))
  await t.test('clock: gathering', (t) => gathering(t, subject))
  await t.test('datagrams', (t) => datagrams(t, subject))
  await t.test('multicast DNS', (t) => multicastDnsCompliance(t, subject))
  await t.test('streams: connecting', (t) => beginnings(t, subject))
  for (const way of WAYS) {
    await t.test(`streams: data, ${way}`, (t) => octets(t, { ...subject, way }))
    await t.test(`streams: back-pressure, ${way}`, (t) => backPressure(t, { ...subject, way }))
    await t.test(`streams: end, ${way}`, (t) => ends(t, { ...subject, way }))
  }
  await t.test('disk', (t) => diskCompliance(t, subject.host))
  await t.test('storage', (t) => storage(t, subject))
  await t.test('ciphers', (t) => ciphersCompliance(t, subject))
  const { ipv6 } = subject
  if (ipv6 !== undefined) await t.test('IPv6', (t) => families(t, { ...subject, address: ipv6 }))
  await t.test('other members', (t) => rest(t, subject))
}

/** Tests with an IPv6 address, and that IPv6 and IPv4 are independent. */
async function families(t: Test, subject: HostUnderTest): Promise<void> {
  const { host, address } = subject
  await t.test('streams: connecting', (t) => beginnings(t, subject))
  await t.test('streams: data', (t) => octets(t, { ...subject, way: 'filled' }))
  await t.test('streams: end', (t) => ends(t, { ...subject, way: 'received' }))

  t.test('a server at :: gets no IPv4 connection, and its port is free for IPv4', async (t) => {
    // An ephemeral port might already be in use for IPv4.
    const port = await subject.freePort()
    await listen(t, { ...subject, address: '::' }, port)
    const dialled = dial(t, { ...subject, address: '127.0.0.1' }, port)
    t.not(await dialled.closed(), '')
    const other = await host.streams.listen({ address: '0.0.0.0', port }, () => new End().handlers)
    t.equal(other.port, port)
    other.close()
    t.equal(await dial(t, subject, port).heard.next('open'), 'open')
  })

  t.test('IPv4 and IPv6 sockets at the same port are independent', async (t) => {
    const port = await subject.freePort()
    const options = { port, shared: true, broadcast: false }
    const ipv4 = await open(t, subject, { ...options, address: '0.0.0.0' })
    const ipv6 = await open(t, subject, { ...options, address: '::' })
    const sender = { port: 0, shared: false, broadcast: false }
    for (const [from, to] of [
      [address, ipv6],
      ['127.0.0.1', ipv4],
    ] as const) {
      const { socket } = await open(t, subject, { ...sender, address: from })
      socket.send(pattern(22), { address: from, port })
      const heard = await to.heard.next('22 octets')
      t.equal(heard.hex, digest(pattern(22)))
      t.equal(heard.from.address, from)
    }
    t.equal(ipv4.heard.items.length + ipv6.heard.items.length, 2)
  })

  const skip = IS_WINDOWS && 'Windows takes an unknown zone for the default interface'
  t.test('a multicast group on an unknown interface is a NetworkError', { skip }, async (t) => {
    const port = await subject.freePort()
    const options = { address: '::', port, shared: true, broadcast: false }
    const bad = open(t, subject, { ...options, multicast: 'ff02::1%no-such-link' })
    await t.rejects(bad, { name: 'NetworkError', message: new RegExp(`${port}`) })
  })
}

async function clock(t: Test, { host }: HostUnderTest): Promise<void> {
  const { clock } = host
  t.test('the wall clock has the current time', async (t) => {
    const from = clock.wall()
    const at = clock.now()
    t.ok(Number.isSafeInteger(from) && from >= Date.UTC(2000), `${from}`)
    const heard = new Heard<number>()
    clock.timer(() => heard.add(clock.wall())).set(at + 20)
    const passed = (await heard.next('the timer')) - from
    // The system may adjust its clock.
    t.ok(passed >= 15 && passed <= 60_000, `${passed} ms passed`)
  })
  t.test('now() never goes back', async (t) => {
    let last = clock.now()
    for (let index = 0; index < 10_000; index++) {
      const now = clock.now()
      if (now < last) t.fail(`${now} after ${last}`)
      last = now
    }
    t.ok(Number.isFinite(last))
  })

  t.test('a timer fires once, at its time or later', async (t) => {
    const heard = new Heard<number>()
    const timer = clock.timer(() => heard.add(clock.now()))
    const at = clock.now() + 20
    timer.set(at)
    const calledAt = await heard.next('a call')
    // Timers of the system may be early by a rounding error.
    t.ok(calledAt >= at - 2, `${calledAt - at} ms late`)
    const later = clock.timer(() => heard.add(0))
    later.set(clock.now() + 50)
    await heard.next('another timer')
    t.equal(heard.items.length, 2)
  })

  t.test('set() replaces the earlier time, and Infinity cancels the timer', async (t) => {
    const heard = new Heard<string>()
    const timer = clock.timer(() => heard.add('moved'))
    const never = clock.timer(() => heard.add('never'))
    const last = clock.timer(() => heard.add('last'))
    timer.set(clock.now() + 5)
    timer.set(clock.now() + 30)
    never.set(clock.now() + 5)
    never.set(Number.POSITIVE_INFINITY)
    last.set(clock.now() + 80)
    await heard.next('the last', (item) => item === 'last')
    t.same(heard.items, ['moved', 'last'])
  })

  t.test('a timer in the past fires at once, but not within set()', async (t) => {
    const heard = new Heard<string>()
    clock.timer(() => heard.add('called')).set(clock.now() - 1_000)
    heard.add('set')
    await heard.next('a call', (item) => item === 'called')
    t.same(heard.items, ['set', 'called'])
  })

  t.test('a timer can set itself again', async (t) => {
    const heard = new Heard<number>()
    const timer = clock.timer(() => {
      heard.add(heard.items.length)
      if (heard.items.length < 3) timer.set(clock.now() + 1)
    })
    timer.set(clock.now())
    await heard.next('the third call', (item) => item === 2)
    t.same(heard.items, [0, 1, 2])
  })

  t.test('afterPromises() comes after a chain of promises, and in the same turn', async (t) => {
    const heard = new Heard<string>()
    clock.defer(() => heard.add('deferred'))
    clock.afterPromises(() => heard.add('after'))
    for (let count = 0; count < 100; count++) await Promise.resolve()
    heard.add('chain')
    await heard.next('the next turn', (item) => item === 'deferred')
    t.same(heard.items, ['chain', 'after', 'deferred'])
  })

  t.test('deferred functions run later, once and in order', async (t) => {
    const heard = new Heard<string>()
    clock.defer(() => heard.add('first'))
    clock.defer(() => heard.add('second'))
    heard.add('now')
    await heard.next('the second', (item) => item === 'second')
    t.same(heard.items, ['now', 'first', 'second'])
  })
}

async function gathering(t: Test, { host }: HostUnderTest): Promise<void> {
  const { clock } = host
  t.test('gathered functions run later, once and in order', async (t) => {
    const heard = new Heard<string>()
    clock.gather(
      () => heard.add('first'),
      () => 1,
    )
    clock.gather(
      () => heard.add('second'),
      () => 1,
    )
    heard.add('now')
    await heard.next('the second', (item) => item === 'second')
    t.same(heard.items, ['now', 'first', 'second'])
  })

  t.test('frequent calls of gather() do not delay a function for many turns', async (t) => {
    const done = new Heard<number>()
    const waits: number[] = []
    let turn = 0
    const next = () => {
      const begunAt = turn++
      clock.gather(
        () => {
          waits.push(turn - begunAt)
          if (waits.length === 500) done.add(turn)
        },
        () => turn,
      )
      if (turn < 500) clock.defer(next)
    }
    next()
    await done.next('the last')
    t.equal(waits.length, 500)
    t.ok(Math.max(...waits) <= 32, `${Math.max(...waits)} turns`)
  })

  t.test('a gathered function can call gather() again', async (t) => {
    const heard = new Heard<number>()
    const again = (count: number) => {
      heard.add(count)
      if (count < 100)
        clock.gather(
          () => again(count + 1),
          () => 0,
        )
    }
    clock.gather(
      () => again(1),
      () => 0,
    )
    await heard.next('the last', (count) => count === 100)
    t.equal(heard.items.length, 100)
  })
}

/** A socket and its received datagrams. It is closed after the test. */
async function open(
  t: Test,
  { host }: HostUnderTest,
  options: DatagramOptions,
): Promise<{
  readonly socket: DatagramSocket
  readonly heard: Heard<{ readonly hex: string; readonly from: Address }>
  readonly failures: Heard<Error>
}> {
  const heard = new Heard<{ readonly hex: string; readonly from: Address }>()
  const failures = new Heard<Error>()
  const handlers: DatagramHandlers = {
    receive: (bytes, from) => heard.add({ hex: digest(bytes), from }),
    fail: (error) => failures.add(error),
  }
  const socket = await host.datagrams.open(options, handlers)
  t.teardown(() => socket.close().catch(() => {}))
  return { socket, heard, failures }
}

async function datagrams(t: Test, subject: HostUnderTest): Promise<void> {
  const { address, broadcast } = subject
  const sender = { address, port: 0, shared: false, broadcast: true }
  const skip = broadcast === undefined && 'this network has no broadcast'

  t.test(
    'all sockets at a shared port get each broadcast, the sender, too',
    { skip },
    async (t) => {
      const port = await subject.freePort()
      const options = { address: '0.0.0.0', port, shared: true, broadcast: false }
      const listeners = [await open(t, subject, options), await open(t, subject, options)]
      const { socket } = await open(t, subject, sender)
      for (const size of [0, 1, 22, 1_400]) {
        socket.send(pattern(size), { address: broadcast, port })
        for (const { heard } of listeners) {
          const { hex, from } = await heard.next(`${size} octets`)
          t.equal(hex, digest(pattern(size)))
          t.equal(from.address, address)
          t.ok(from.port > 0)
        }
      }
      for (const { heard } of listeners) t.equal(heard.items.length, 4, 'each once')
    },
  )

  t.test('all members of a multicast group on loopback get its datagrams', async (t) => {
    const port = await subject.freePort()
    const multicast = '239.255.22.38'
    const options = { address: '0.0.0.0', port, shared: true, broadcast: false, multicast }
    const listeners = [await open(t, subject, options), await open(t, subject, options)]
    const local = { ...sender, address: '127.0.0.1', broadcast: false }
    const { socket } = await open(t, subject, { ...local, multicast })
    for (const size of [0, 22, 1_400]) {
      socket.send(pattern(size), { address: multicast, port })
      for (const { heard } of listeners) {
        const { hex, from } = await heard.next(`${size} octets`)
        t.equal(hex, digest(pattern(size)))
        t.equal(from.address, '127.0.0.1')
      }
    }
    for (const { heard } of listeners) t.equal(heard.items.length, 3, 'each once')
    const bad = open(t, subject, { ...local, multicast: '127.0.0.1' })
    await t.rejects(bad, { name: 'NetworkError', cause: { code: 'EINVAL' } })
  })

  t.test('datagrams sent before close() arrive', async (t) => {
    const port = await subject.freePort()
    const listener = await open(t, subject, { address, port, shared: true, broadcast: false })
    const socket = await subject.host.datagrams.open(sender, { receive() {}, fail() {} })
    for (const octet of [1, 2, 3]) socket.send(Uint8Array.of(octet), { address, port })
    await socket.close()
    for (const hex of ['01', '02', '03']) t.equal((await listener.heard.next(hex)).hex, hex)
  })

  t.test('a port that another socket holds alone is a NetworkError', async (t) => {
    const port = await subject.freePort()
    const options = { address: '0.0.0.0', port, shared: false, broadcast: false }
    await open(t, subject, options)
    await t.rejects(open(t, subject, options), {
      name: 'NetworkError',
      message: new RegExp(`${port}`),
      cause: { code: 'EADDRINUSE' },
    })
  })

  t.test('a datagram that is too large fails, and the socket still works', async (t) => {
    const port = await subject.freePort()
    const listener = await open(t, subject, { address, port, shared: true, broadcast: false })
    const { socket, failures } = await open(t, subject, { ...sender, broadcast: false })
    socket.send(new Uint8Array(100_000), { address, port })
    t.type(await failures.next('a failure'), Error)
    if (broadcast !== undefined) {
      socket.send(Uint8Array.of(1), { address: broadcast, port })
      t.type(await failures.next('a failure: broadcasting was not asked for'), Error)
    }
    socket.send(Uint8Array.of(7), { address, port })
    t.equal((await listener.heard.next('07')).hex, '07')
    t.equal(listener.heard.items.length, 1)
  })
}

/** One end of a connection, and its events. */
export class End {
  readonly heard = new Heard<string>()
  readonly chunks: Uint8Array[] = []
  receivedBytes = 0
  /** Data that was written into our memory. */
  filledBytes = 0
  receiving = () => {}
  #stream: Stream | undefined
  readonly #way: Way
  #room: Uint8Array | undefined
  #roomCount = 0

  constructor(way: Way = 'received') {
    this.#way = way
  }

  get stream(): Stream {
    if (this.#stream === undefined) throw new Error('there is no stream yet')
    return this.#stream
  }

  set stream(stream: Stream) {
    this.#stream = stream
  }

  get handlers(): StreamHandlers {
    const handlers: StreamHandlers = {
      open: () => this.heard.add('open'),
      receive: (bytes) => this.#receive(bytes),
      drain: () => this.heard.add('drain'),
      close: (reason) => this.heard.add(`close ${reason}`),
    }
    if (this.#way === 'received') return handlers
    return { ...handlers, room: () => this.#makeRoom(), filled: (count) => this.#filled(count) }
  }

  /** Returns memory of all sizes, and sometimes none. */
  #makeRoom(): Uint8Array | undefined {
    const count = this.#roomCount++
    if (count % 16 === 15) this.#room = undefined
    else if (count % 3 === 0) this.#room = new Uint8Array(1 + ((count * 97) % 300))
    else this.#room = new Uint8Array(10 + 65_536).subarray(5, 5 + 65_536)
    return this.#room
  }

  #filled(count: number): void {
    const room = this.#room
    if (room === undefined || count < 1 || count > room.length) {
      throw new Error(`${count} octets came to where there was room for ${room?.length}`)
    }
    // The host must not write here before it asks again.
    this.#room = undefined
    this.filledBytes += count
    this.#receive(room.subarray(0, count))
  }

  #receive(bytes: Uint8Array): void {
    this.chunks.push(bytes)
    this.receivedBytes += bytes.length
    this.heard.add('receive')
    this.receiving()
  }

  async received(count: number): Promise<Uint8Array> {
    await this.heard.until(`${count} octets`, () => this.receivedBytes >= count)
    return concat(...this.chunks)
  }

  /**
   * Waits for the end.
   * @returns its reason.
   */
  async closed(): Promise<string> {
    const told = await this.heard.next('the end', (item) => item.startsWith('close '))
    return told.slice('close '.length)
  }

  get closeCount(): number {
    return this.heard.items.filter((item) => item.startsWith('close ')).length
  }
}

async function listen(
  t: Test,
  { host, address, way }: StreamsUnderTest,
  port = 0,
): Promise<{ readonly server: StreamServer; readonly accepted: Heard<End> }> {
  const accepted = new Heard<End>()
  const server = await host.streams.listen({ address, port }, (stream) => {
    const end = new End(way)
    end.stream = stream
    accepted.add(end)
    return end.handlers
  })
  t.teardown(() => {
    server.close()
    for (const { stream } of accepted.items) stream.destroy()
  })
  return { server, accepted }
}

function dial(t: Test, { host, address, way }: StreamsUnderTest, port: number): End {
  const end = new End(way)
  end.stream = host.streams.connect({ address, port }, end.handlers)
  t.teardown(() => end.stream.destroy())
  return end
}

/** Two ends of one connection. */
export async function pair(
  t: Test,
  subject: StreamsUnderTest,
): Promise<{ readonly dialled: End; readonly accepted: End; readonly server: StreamServer }> {
  const { server, accepted } = await listen(t, subject)
  const dialled = dial(t, subject, server.port)
  await dialled.heard.next('open')
  return { dialled, accepted: await accepted.next('a connection'), server }
}

async function beginnings(t: Test, subject: HostUnderTest): Promise<void> {
  const { host, address } = subject

  t.test('port 0 selects a free port, and both sides report the connection', async (t) => {
    const { server, accepted } = await listen(t, subject)
    t.ok(Number.isInteger(server.port) && server.port > 0)
    const dialled = dial(t, subject, server.port)
    t.same(dialled.heard.items, [], 'nothing is told before connect() returns')
    t.equal(dialled.stream.remoteAddress, '')
    t.equal(await dialled.heard.next('open'), 'open')
    t.equal(dialled.stream.remoteAddress, address)
    const { stream, heard } = await accepted.next('a connection')
    t.equal(stream.remoteAddress, address)
    stream.write(Uint8Array.of(1))
    await dialled.received(1)
    t.same(heard.items, [], 'who accepts is told no open')
  })

  t.test('a taken port is a NetworkError with the port', async (t) => {
    const { server } = await listen(t, subject)
    const again = host.streams.listen({ address, port: server.port }, () => new End().handlers)
    await t.rejects(again, {
      name: 'NetworkError',
      message: new RegExp(`${server.port}`),
      cause: { code: 'EADDRINUSE' },
    })
  })

  t.test('a dial without a server closes once, with a reason', async (t) => {
    const { server } = await listen(t, subject)
    server.close()
    const dialled = dial(t, subject, server.port)
    t.not(await dialled.closed(), '')
    t.same(dialled.heard.items.length, 1)
  })

  t.test('closing a server does not close its connections', async (t) => {
    const { server, dialled, accepted } = await pair(t, subject)
    server.close()
    const next = { address, port: server.port }
    const second = await host.streams.listen(next, () => new End().handlers)
    t.equal(second.port, server.port, 'the port is free again')
    second.close()
    dialled.stream.write(Uint8Array.of(1))
    await accepted.received(1)
    accepted.stream.write(Uint8Array.of(2))
    await dialled.received(1)
    t.equal(dialled.closeCount + accepted.closeCount, 0)
  })
}

async function octets(t: Test, subject: StreamsUnderTest): Promise<void> {
  t.test('data arrives unchanged and in order, whatever the size of writes', async (t) => {
    const { dialled, accepted } = await pair(t, subject)
    const all = pattern(3 * MIB)
    for (const [from, to] of [
      [dialled, accepted],
      [accepted, dialled],
    ] as const) {
      for (
        let offset = 0, size = 1;
        offset < all.length;
        offset += size, size = (size * 3) % 100_003
      ) {
        from.stream.write(all.subarray(offset, offset + size))
      }
      t.equal(digest(await to.received(all.length)), digest(all))
      t.equal(to.receivedBytes, all.length)
    }
  })

  t.test('written memory can be reused after it has left', async (t) => {
    const { dialled, accepted } = await pair(t, subject)
    const all = pattern(2 * MIB)
    const memory = new Uint8Array(100_000)
    let takenCount = 0

    for (let offset = 0, turn = 1; offset < all.length; turn++) {
      const part = all.subarray(offset, offset + ((turn * 7_919) % 50_000))
      offset += part.length
      memory.set(part)
      const half = part.length >> 1
      const parts = [
        memory.slice(0, 0),
        memory.subarray(0, half),
        memory.subarray(half, part.length),
      ]

      if (dialled.stream.write(...parts)) {
        t.equal(dialled.stream.backlogBytes, 0)
        takenCount++
        memory.fill(0xee)
      } else {
        await accepted.received(offset)
        await new Promise((resolve) => subject.host.clock.defer(() => resolve(undefined)))
      }
    }

    t.equal(digest(await accepted.received(all.length)), digest(all))
    t.comment(`${takenCount} times all had left at once`)
  })

  t.test('a receiver owns the data that it gets', async (t) => {
    const { dialled, accepted } = await pair(t, subject)
    for (let octet = 0; octet < 50; octet++) {
      dialled.stream.write(new Uint8Array(1_000).fill(octet))
      await accepted.received((octet + 1) * 1_000)
      for (const chunk of accepted.chunks.slice(0, -1)) chunk.fill(0xff)
    }
    const last = accepted.chunks.at(-1)
    t.equal(last?.at(-1), 49)
    t.equal(last?.constructor.name, 'Uint8Array', 'a plain one: slice() copies')
  })

  t.test('deferred functions run after other receivers got their data', async (t) => {
    const pairs = [await pair(t, subject), await pair(t, subject), await pair(t, subject)]
    const order = new Heard<string>()
    for (const { accepted } of pairs) {
      accepted.receiving = () => {
        order.add('receive')
        subject.host.clock.defer(() => order.add('deferred'))
      }
    }

    for (const { dialled } of pairs) dialled.stream.write(Uint8Array.of(1))
    await order.until('all', () => order.items.length === 6)
    t.same(order.items, [...Array(3).fill('receive'), ...Array(3).fill('deferred')])
  })

  t.test('data written before the connection is open arrives', async (t) => {
    const { server, accepted } = await listen(t, subject)
    const dialled = dial(t, subject, server.port)
    dialled.stream.write(pattern(100_000))
    const end = await accepted.next('a connection')
    t.equal(digest(await end.received(100_000)), digest(pattern(100_000)))
  })
}

async function backPressure(t: Test, subject: StreamsUnderTest): Promise<void> {
  t.test('the backlog grows while a receiver pauses, then drain follows', async (t) => {
    const { dialled, accepted } = await pair(t, subject)
    accepted.stream.pause()
    t.equal(dialled.stream.backlogBytes, 0)
    let writtenBytes = 0
    // More than any system buffers between two sockets.
    while (writtenBytes < 32 * MIB) {
      dialled.stream.write(new Uint8Array(MIB))
      writtenBytes += MIB
    }
    const backlogBytes = dialled.stream.backlogBytes
    t.ok(backlogBytes > MIB && backlogBytes <= writtenBytes, `${backlogBytes} octets wait`)
    const before = accepted.receivedBytes
    t.ok(before < writtenBytes)
    t.notOk(dialled.heard.items.includes('drain'))
    accepted.stream.resume()
    await accepted.received(writtenBytes)
    await dialled.heard.next('drain', (item) => item === 'drain')
    t.equal(dialled.stream.backlogBytes, 0)
    t.equal(accepted.receivedBytes, writtenBytes)
  })

  t.test('drain follows each write that did not leave at once', async (t) => {
    const { dialled, accepted } = await pair(t, subject)
    for (const [writer, reader] of [
      [dialled, accepted],
      [accepted, dialled],
    ] as const) {
      reader.stream.pause()
      let writtenBytes = 0
      // The system takes as much as fits, so at last a few bytes wait.
      for (let hasLeft = true; hasLeft; writtenBytes += 1_000) {
        hasLeft = writer.stream.write(new Uint8Array(1_000))
      }
      t.ok(writer.stream.backlogBytes <= 1_000)
      reader.stream.resume()
      await writer.heard.next('drain', (item) => item === 'drain')
      t.equal(writer.stream.backlogBytes, 0)
      await reader.received(writtenBytes)
    }
  })

  t.test('a paused receiver gets neither data nor the end', async (t) => {
    const { dialled, accepted } = await pair(t, subject)
    accepted.stream.pause()
    dialled.stream.write(Uint8Array.of(1, 2, 3))
    dialled.stream.end()
    const other = await pair(t, subject)
    other.dialled.stream.write(Uint8Array.of(1))
    await other.accepted.received(1)
    t.same(accepted.heard.items, [], 'others were heard meanwhile')
    accepted.stream.resume()
    t.same([...(await accepted.received(3))], [1, 2, 3])
    await accepted.closed()
  })
}

async function ends(t: Test, subject: StreamsUnderTest): Promise<void> {
  t.test('end() delivers all data, then closes both sides once', async (t) => {
    const { dialled, accepted } = await pair(t, subject)
    dialled.stream.write(pattern(5 * MIB))
    dialled.stream.end()
    t.equal(digest(await accepted.received(5 * MIB)), digest(pattern(5 * MIB)))
    t.not(await accepted.closed(), '')
    t.not(await dialled.closed(), '')
    t.equal(dialled.closeCount + accepted.closeCount, 2)
  })

  t.test('destroy() closes both sides once', async (t) => {
    const { dialled, accepted } = await pair(t, subject)
    accepted.stream.destroy()
    accepted.stream.destroy()
    t.same([dialled.closeCount, accepted.closeCount], [0, 0], 'not from within destroy()')
    t.not(await dialled.closed(), '')
    t.not(await accepted.closed(), '')
    // All later calls must have no effect.
    for (const { stream } of [dialled, accepted]) {
      stream.write(Uint8Array.of(1))
      stream.pause()
      stream.resume()
      stream.end()
      stream.destroy()
      t.type(stream.remoteAddress, 'string')
    }
    const other = await pair(t, subject)
    other.dialled.stream.destroy()
    await other.accepted.closed()
    t.same([dialled.closeCount, accepted.closeCount], [1, 1])
  })

  t.test('destroy() before the connection is open closes it', async (t) => {
    const { server } = await listen(t, subject)
    const dialled = dial(t, subject, server.port)
    dialled.stream.destroy()
    t.not(await dialled.closed(), '')
    t.same(dialled.heard.items.length, 1)
  })
}

async function storage(t: Test, { host }: HostUnderTest): Promise<void> {
  const path = `${t.testdir({})}/of/a node`

  t.test('each instance of a folder reads the last write', async (t) => {
    const folder = host.storage.folder(path)
    t.equal(folder.read('a.json'), undefined)
    folder.write('a.json', 'one')
    folder.write('a.json', 'two ☂')
    folder.write('b.json', '')
    const other = host.storage.folder(path)
    t.same([other.read('a.json'), other.read('b.json')], ['two ☂', ''])
    t.equal(host.storage.folder(`${path}/else`).read('a.json'), undefined)
  })

  t.test('only one owner at a time can claim a folder', async (t) => {
    const folder = host.storage.folder(`${path}/claimed`)
    const release = folder.claim()
    const busy = { name: 'UsageError', message: /claimed is in use.*its own state folder/ }
    t.throws(() => host.storage.folder(`${path}/claimed`).claim(), busy)
    release()
    folder.claim()()
  })

  t.test('date() returns the current date', async (t) => {
    t.ok(host.storage.date() > 1_700_000_000_000)
  })
}

async function rest(t: Test, { host, address, surfaced }: HostUnderTest): Promise<void> {
  t.test('resolve() finds a name, and an unknown one is a NetworkError', async (t) => {
    t.ok((await host.resolve('localhost')).includes('127.0.0.1'))
    await t.rejects(host.resolve('nobody.invalid'), { name: 'NetworkError', message: /nobody/ })
  })

  t.test('random() returns the given number of new bytes', async (t) => {
    for (const count of [0, 1, 16, 1_000]) t.equal(host.random(count).length, count)
    t.not(digest(host.random(32)), digest(host.random(32)))
    t.equal(host.random(16).constructor.name, 'Uint8Array')
  })

  t.test('allocate() returns memory that is not shared', async (t) => {
    for (const count of [0, 1, 16, 4_096, 1_000_000]) {
      const one = host.allocate(count)
      const other = host.allocate(count)
      t.same([one.length, one.byteOffset, one.buffer.byteLength], [count, 0, count])
      t.equal(one.constructor.name, 'Uint8Array')
      t.not(one.buffer, other.buffer)
    }
  })

  t.test('interfaces() has the address of the host', async (t) => {
    const found = host.interfaces().filter(({ family }) => family === 'IPv4')
    t.ok(found.some((one) => one.address === address))
    for (const { name, netmask } of found) {
      t.not(name, '')
      t.match(netmask, /^\d+\.\d+\.\d+\.\d+$/)
    }
  })

  t.test('surface() throws an error later, where it is not caught', async (t) => {
    const error = new Error('of an application')
    const next = surfaced(t)
    host.surface(error)
    t.pass('the caller goes on')
    t.equal(await next, error)
  })
}
