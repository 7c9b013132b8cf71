// Shouts in pieces, between the peer machine and its peers.

import t from 'tap'
import { LAST_PIECE_GROUP, PIECE_GROUP } from '../../../../protocol/links/pieces.ts'
import { ShoutCutter } from '../../../../protocol/links/shout-cutter.ts'
import { Machine, uuidOf } from '../../../support/harmony.ts'

const BYTES = 100_000
const RATE = 1_250
const GROUPS = ['CAMERA', 'REAR', 'SIDE']

/** A camera whose only screen is behind a link of 10 Mbit/s. */
class Camera {
  machine = new Machine({ overflow: new Map(GROUPS.map((group) => [group, 'keep-latest'])) })
  /** The commands that have left. */
  sent = []
  #pings = []
  #freeAt = 0

  constructor({ isLyre = true, isUnlimited = false } = {}) {
    this.machine[isLyre ? 'enterLyre' : 'enter'](1, { groups: GROUPS })
    this.machine.pong(1)
    this.machine.harmony.mailbox(1).path = { isUnlimited }
  }

  /** All bytes of a shout are its number. */
  shout(number, bytes = BYTES, group = 'CAMERA') {
    const { harmony, now } = this.machine
    harmony.shout(group, [new Uint8Array(bytes).fill(number)], now)
    this.write()
  }

  /**
   * Like the mesh, it sends a PING behind each timed message, and when the machine asks for one.
   */
  write() {
    const { machine } = this
    const mailbox = machine.harmony.mailbox(1)
    const ping = () => {
      const at = Math.max(machine.now, this.#freeAt) + 2
      this.#pings.push({ sentAt: machine.now, at, mark: mailbox.mark() })
    }
    for (let command = mailbox.poll(); command; command = mailbox.poll()) {
      if (command.content === undefined) continue
      this.sent.push(command)
      this.#freeAt = Math.max(machine.now, this.#freeAt) + command.content[0].length / RATE
      if (command.isTimed) ping()
    }
    if (machine.effects().some(({ type }) => type === 'zmtp-ping')) ping()
  }

  run(ms) {
    const { machine } = this
    const { harmony } = machine
    const nextAt = () => Math.min(this.#pings[0]?.at ?? Infinity, harmony.pollTimeout())
    const end = machine.now + ms
    while (nextAt() <= end) {
      machine.now = Math.max(machine.now, nextAt())
      if (this.#pings[0]?.at <= machine.now) {
        const { sentAt, at, mark } = this.#pings.shift()
        harmony.handleActivity(-1, at)
        harmony.handleConnection(1, { type: 'pong', roundTripMs: at - sentAt, mark }, at)
      } else harmony.handleTimeout(machine.now)
      this.write()
    }
    machine.now = end
  }

  /** Offers more than the link carries, and then lets the link become idle. */
  overload() {
    for (let count = 0; count < 130; count++) {
      this.shout(0)
      this.run(33)
    }
    this.run(300)
    this.sent = []
    return this
  }

  /** What has left, with each run of pieces as one word. */
  get words() {
    const names = { [PIECE_GROUP]: 'pieces', [LAST_PIECE_GROUP]: 'last' }
    return this.sent
      .map(({ type, group, content }) => `${names[group] ?? type} ${content[0][0]}`)
      .filter((word, index, all) => word !== all[index - 1])
  }
}

t.test('a whisper passes between the pieces of a shout (links.md 9.8)', async (t) => {
  const camera = new Camera().overload()
  camera.shout(1)
  camera.run(20)
  camera.machine.harmony.whisper(uuidOf(1), [Uint8Array.of(7)], camera.machine.now)
  camera.write()
  camera.run(100)
  t.strictSame(camera.words, ['pieces 1', 'whisper 7', 'pieces 1', 'last 1'])
})

t.test('a shout that has begun is finished before the newest one (links.md 9.8)', async (t) => {
  const camera = new Camera().overload()
  const before = { ...camera.machine.diagnostics().messages }
  for (const number of [1, 2, 3]) camera.shout(number)
  camera.run(100)
  camera.shout(4, 10)
  camera.run(200)
  t.strictSame(camera.words, ['pieces 1', 'last 1', 'pieces 3', 'last 3', 'shout 4'])
  const { sent, confirmed, dropped } = camera.machine.diagnostics().messages
  const counts = [sent - before.sent, confirmed - before.confirmed, dropped - before.dropped]
  t.strictSame(counts, [4, 3, 1], 'each counts once')
})

t.test('the group that has waited longest is the next in pieces (links.md 6.3)', async (t) => {
  const camera = new Camera().overload()
  camera.shout(1)
  camera.shout(2, BYTES + 2_000, 'REAR')
  camera.shout(3, BYTES + 1_000, 'SIDE')
  camera.shout(4)
  camera.shout(5, BYTES + 2_000, 'REAR')
  camera.run(500)
  const finished = camera.words.filter((word) => word.startsWith('last'))
  t.strictSame(finished, ['last 1', 'last 5', 'last 3', 'last 4'])
})

t.test('a stop sends the rest of a shout, and the waiting one (links.md 9.8)', async (t) => {
  const camera = new Camera().overload()
  for (const number of [1, 2]) camera.shout(number)
  camera.machine.harmony.lastDeliveries.sendWaitingShouts()
  camera.write()
  t.strictSame(camera.words, ['pieces 1', 'last 1', 'shout 2'])
})

t.test('a shout that has begun is dropped with its session (links.md 9.8)', async (t) => {
  const camera = new Camera().overload()
  const { dropped } = camera.machine.diagnostics().messages
  camera.shout(1)
  camera.machine.say(-1, { type: 'goodbye' })
  t.has(camera.machine.diagnostics().messages, { dropped: dropped + 1, waiting: 0 })
})

t.test('other peers and fast links get whole shouts (links.md 9.3)', async (t) => {
  for (const screen of [{ isLyre: false }, { isUnlimited: true }]) {
    const camera = new Camera(screen).overload()
    camera.shout(1)
    t.strictSame(camera.words, ['shout 1'])
  }
})

/** A screen, and a function that gives it the first pieces of a peer's shout. */
function screen(limits = {}) {
  const machine = new Machine({ limits })
  machine.join('CAMERA')
  for (const peer of [1, 2, 3]) machine.enterLyre(peer)
  const send = (peer, bytes, { count = Infinity, group = 'CAMERA' } = {}) => {
    const cutter = new ShoutCutter({ group, content: [new Uint8Array(bytes)] })
    const lines = []
    for (let index = 0; index < Math.min(count, bytes / 2_000); index++)
      lines.push(...machine.say(-peer, { type: 'shout', ...cutter.cut(2_000) }))
    return lines.filter((line) => /^(shout|exit)/.test(line)).map((line) => line.slice(0, 15))
  }
  return send
}

t.test('a program gets one shout, and only for its groups (links.md 9.1)', async (t) => {
  const send = screen()
  t.strictSame(send(1, 6_000), ['shout p1 CAMERA'])
  t.strictSame(send(1, 6_000, { group: 'OTHER' }), [])
})

t.test('a peer whose shout grows beyond the limit exits (links.md 9.2)', async (t) => {
  t.strictSame(screen({ messageBytesMax: 5_000 })(1, 8_000, { count: 3 }), ['exit p1 refused'])
})

t.test('beside large unfinished shouts, a peer gets its share (links.md 9.2)', async (t) => {
  const send = screen({ unreadBytesMax: 18_000 })
  t.strictSame(send(1, 12_000, { count: 5 }), [])
  t.strictSame(send(2, 6_000), ['shout p2 CAMERA'])
  t.strictSame(send(3, 8_000), ['exit p3 refused'])
})
