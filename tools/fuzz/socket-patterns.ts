/** The patterns of all socket types, with calls of the program and acts of peers in any order. */

import { fromUtf8, NO_BYTES, utf8 } from '../../protocol/base/bytes.ts'
import type { Pattern, PatternOptions } from '../../protocol/sockets/pattern.ts'
import type { Frames, Pipe } from '../../protocol/sockets/pipe.ts'
import { createPattern, PATTERN_OPTIONS, type PatternType } from '../../protocol/sockets/sockets.ts'
import { SubscribingPattern } from '../../protocol/sockets/subscriber-patterns.ts'
import { PARTNERS } from '../../protocol/zmtp/zmtp.ts'
import type { Random } from './random.ts'
import { topicOf } from './socket-formats.ts'
import { expect, type Tally, type Target, type Trial } from './trial.ts'

export const PATTERN_TYPES = [...Object.keys(PARTNERS), 'STREAM'] as readonly PatternType[]
const PEERS_MAX = 5

export const patternsTarget: Target = {
  name: 'patterns',
  share: 3,
  stepsMax: 300,
  begin: (random, tally) => new PatternTrial(random, tally),
}

export function patternOptionsOf(random: Random): PatternOptions {
  return {
    ...PATTERN_OPTIONS,
    sendHighWaterMark: random.below(4),
    receiveHighWaterMark: random.below(4),
    correlate: random.once(2),
    handover: random.once(2),
    invertMatching: random.once(8),
    mandatory: random.once(2),
    noDrop: random.once(4),
    notify: random.once(2),
    probeRouter: random.once(8),
    relaxed: random.once(2),
    verbosity: random.pick([null, 'allSubs', 'allSubsUnsubs'] as const),
  }
}

interface Peer {
  readonly number: number
  readonly pipe: Pipe
  /** What it has subscribed to, over all its connections. */
  readonly topics: Set<string>
  isBlocked: boolean
  isPaused: boolean
  /** The number of the last message that it got, and of the last that the program got from it. */
  got: number
  read: number
  /** The envelope of the last message that it got. */
  envelope: Frames
}

class PatternTrial implements Trial {
  readonly over = false
  readonly #tally: Tally
  readonly #type: PatternType
  readonly #options: PatternOptions
  readonly #pattern: Pattern
  readonly #peers: Peer[] = []
  #count = 0

  constructor(random: Random, tally: Tally) {
    this.#tally = tally
    this.#type = random.pick(PATTERN_TYPES)
    this.#options = {
      ...patternOptionsOf(random),
      conflate: this.#type === 'DEALER' && random.once(4),
    }
    const dismiss = (pipe: Pipe): void => expect(pipe.isDetached, 'a dismissed pipe has left')
    this.#pattern = createPattern(this.#type, this.#options, { change() {}, dismiss })
  }

  step(random: Random): void {
    const kind = random.below(16)
    const present = this.#peers.filter(({ pipe }) => !pipe.isDetached)
    const peer = random.pick(present) as Peer | undefined
    this.#tally.inputs++
    this.#tally.note?.(`${this.#type}: act ${kind}, peer ${peer?.number}`)

    if (kind < 4) this.#send(random, peer, present)
    else if (kind < 7) this.#receive()
    else if (kind === 7 && this.#pattern instanceof SubscribingPattern) {
      this.#pattern.subscribe({
        type: random.once(3) ? 'cancel' : 'subscribe',
        topic: topicOf(random),
      })
    } else if (peer === undefined || (kind === 8 && present.length < PEERS_MAX))
      this.#attach(random)
    else if (peer.pipe.carrier === undefined) this.#connect(random, peer)
    else if (kind === 9) this.#lose(random, peer)
    else if (kind === 10) {
      peer.isBlocked = !peer.isBlocked
      peer.pipe.flush()
    } else if (kind < 13 && this.#type.endsWith('PUB')) this.#subscribe(random, peer)
    else this.#say(random, peer)

    const mark = this.#options.sendHighWaterMark || Number.POSITIVE_INFINITY
    for (const { pipe } of present)
      expect(pipe.unsentCount <= mark, 'a queue stays within its mark')
  }

  end(): void {
    while (this.#receive()) if (this.#type === 'REP') this.#pattern.send([NO_BYTES])
    const isStuck = this.#peers.some(({ pipe, isPaused }) => isPaused && pipe.carrier !== undefined)
    expect(!isStuck || this.#pattern.receiveFailure === 'EFSM', 'reading resumes each connection')
  }

  #attach(random: Random): void {
    const pipe = this.#pattern.attach(random.once(8) ? utf8(`id${random.below(3)}`) : undefined)
    if (pipe === undefined) return
    pipe.isDialled = random.once(2)
    const state = { isBlocked: false, isPaused: false, got: 0, read: 0, envelope: [] }
    this.#peers.push({ number: this.#peers.length, pipe, topics: new Set(), ...state })
  }

  #connect(random: Random, peer: Peer): void {
    const { pipe } = peer
    const isNamed = this.#type !== 'STREAM' && random.once(2)
    if (!this.#pattern.admit(pipe, isNamed ? utf8(`id${random.below(3)}`) : NO_BYTES)) return
    peer.isPaused = false
    pipe.carrier = {
      offer: (frames) => this.#take(peer, frames),
      subscribe() {},
      resume() {
        peer.isPaused = false
      },
    }
    this.#pattern.greet(pipe)
    pipe.flush()
  }

  #lose(random: Random, { pipe }: Peer): void {
    pipe.carrier = undefined
    this.#pattern.handleLoss(pipe)
    if (random.once(4)) this.#pattern.discard(pipe)
    if (random.once(2)) this.#pattern.detach(pipe)
  }

  #subscribe(random: Random, { pipe, topics }: Peer): void {
    const type = random.once(3) ? 'cancel' : 'subscribe'
    const topic = topicOf(random)
    topics[type === 'cancel' ? 'delete' : 'add'](fromUtf8(topic))
    expect(this.#pattern.handleSubscription(pipe, { type, topic }), 'a few topics are accepted')
  }

  #say(random: Random, peer: Peer): void {
    peer.isPaused ||= peer.pipe.mustPause()
    if (peer.isPaused) return
    const head = random.pick([peer.envelope, [NO_BYTES], [topicOf(random)], []])
    const body = utf8(`from ${peer.number} ${++this.#count}`)
    this.#pattern.handleMessage(peer.pipe, this.#type === 'STREAM' ? [body] : [...head, body])
  }

  #take(peer: Peer, frames: Frames): boolean {
    if (peer.isBlocked) return false
    const [word, addressee, number] = fromUtf8(frames.at(-1) as Uint8Array).split(' ')
    if (word !== 'to') return true
    expect(Number(number) > peer.got, 'a peer gets messages once and in their order')
    expect(
      addressee === 'any' || Number(addressee) === peer.number,
      'a routed message reaches its peer',
    )
    peer.got = Number(number)
    peer.envelope = frames.slice(0, -1)
    return true
  }

  #send(random: Random, peer: Peer | undefined, present: readonly Peer[]): void {
    const isRouted = this.#type === 'ROUTER' || this.#type === 'STREAM'
    const first = (isRouted ? peer?.pipe.routingId : undefined) ?? topicOf(random)
    // After a handover, an earlier peer with this id may still be read.
    const namesakes = present.filter(({ pipe }) => `${pipe.routingId}` === `${first}`)
    const addressee = isRouted && namesakes.length < 2 ? peer?.number : 'any'
    const body = utf8(`to ${addressee} ${++this.#count}`)
    const { isWritable } = this.#pattern
    const open = present.filter(
      ({ pipe, isBlocked }) => pipe.carrier && !isBlocked && pipe.unsentCount === 0,
    )
    const result = this.#pattern.send([first, random.once(32) ? NO_BYTES : body])
    if (!isRouted && !this.#options.noDrop) {
      expect((result === 'sent') === isWritable, 'only a writable socket sends')
    }
    if (!this.#type.endsWith('PUB') || result !== 'sent') return
    for (const { topics, got } of open) {
      const matches = [...topics].some((topic) => fromUtf8(first).startsWith(topic))
      const isWanted = matches !== this.#options.invertMatching
      expect(got !== this.#count || isWanted, 'a subscriber gets only its topics')
    }
  }

  #receive(): boolean {
    const { isReadable } = this.#pattern
    const frames = this.#pattern.receive()
    expect((frames !== undefined) === isReadable, 'only a readable socket has a message')
    if (frames === undefined) return false
    const [word, sender, number] = fromUtf8(frames.at(-1) as Uint8Array).split(' ')
    const peer = word === 'from' ? this.#peers[Number(sender)] : undefined
    if (peer === undefined) return true
    expect(Number(number) > peer.read, 'the program gets messages once and in their order')
    peer.read = Number(number)
    return true
  }
}
