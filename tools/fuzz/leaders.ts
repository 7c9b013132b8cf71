/** Leaders: a voter and a contender among nodes that say anything, and the file of a vote. */

import type { Contender } from '../../protocol/leaders/contender.ts'
import {
  type Claim,
  decodeLeaderMessage,
  encodeLeaderMessage,
  type LeaderMessage,
  TERM_MAX,
} from '../../protocol/leaders/leaders.ts'
import { MajorityContender } from '../../protocol/leaders/majority-contender.ts'
import { decodeVote, encodeVote } from '../../protocol/leaders/vote-format.ts'
import { Voter } from '../../protocol/leaders/voter.ts'
import { VoterlessContender } from '../../protocol/leaders/voterless-contender.ts'
import { attempt, inputOf } from './decoders.ts'
import type { Random } from './random.ts'
import { expect, type Tally, type Target, type Trial } from './trial.ts'

const CONFIG = { voters: ['a', 'b', 'c'], leaseMs: 1_000 }
const SENDERS = [...CONFIG.voters, 'stranger']
const TYPES = ['probe', 'state', 'ask', 'renew', 'grant', 'refuse', 'release', 'lead'] as const

export const leadersTarget: Target = {
  name: 'leaders',
  share: 2,
  stepsMax: 200,
  begin: (random, tally) => new LeadersTrial(random, tally),
  replay: (octets) => void attempt(() => decodeLeaderMessage(octets)),
}

class LeadersTrial implements Trial {
  readonly over = false
  readonly #tally: Tally
  readonly #contender: Contender
  #saved: Claim = { id: 0, term: 0 }
  readonly #voter = new Voter(CONFIG.leaseMs, { claim: this.#saved, leaseMs: 0 }, 0)
  /** The last claim and round of the contender. */
  #said = { claim: this.#saved, round: 0 }
  #now = 0

  constructor(random: Random, tally: Tally) {
    const draw = () => random.u32() / 2 ** 32
    this.#tally = tally
    this.#contender = random.once(3)
      ? new VoterlessContender({ ...CONFIG, voters: [] }, draw, 0, 'b')
      : new MajorityContender(CONFIG, draw, 0)
  }

  step(random: Random): void {
    const kind = random.below(32)
    if (kind === 0) this.#contender.resign(this.#now)
    else if (kind === 1) {
      const term = random.below(8)
      const hasRival = random.once(4)
      this.#voter.handleTerm(term)
      this.#contender.handleConstraints({ term, hasRival, isBarred: hasRival || random.once(4) })
    } else if (kind < 6) this.#voter.handleSaved()
    else if (kind < 12) {
      this.#now += random.below(random.once(8) ? 2_000 : 200)
      this.#contender.handleTimeout(this.#now)
      expect(this.#contender.pollTimeout() > this.#now, 'the next timeout lies ahead')
    } else this.#say(random)
    this.#drain(random)
    const endsAt = this.#contender.lease?.endsAt ?? 0
    expect(endsAt < this.#now + CONFIG.leaseMs, 'a lease is shorter than a promise')
  }

  end(): void {}

  #say(random: Random): void {
    const term = random.pick([random.below(8), random.u32(), 2 ** 52, TERM_MAX])
    const { claim, round } = random.once(4) ? { claim: { id: 1, term }, round: term } : this.#said
    const waitMs = random.once(4) ? random.u32() : 0
    const said = { type: random.pick(TYPES), claim, round, term, waitMs } as LeaderMessage
    const frame = inputOf(random, this.#tally, encodeLeaderMessage(CONFIG, said), 4)
    const message = attempt(() => decodeLeaderMessage(frame))?.message
    if (message === undefined) return
    const name = random.pick(SENDERS)
    this.#voter.handleMessage(name, message, this.#now)
    this.#contender.handleMessage({ uuid: name, name }, message, this.#now)
  }

  #drain(random: Random): void {
    for (let sent = this.#contender.pollEffect(); sent; sent = this.#contender.pollEffect()) {
      if ('claim' in sent.message) this.#said = { round: 0, ...sent.message }
    }
    for (let effect = this.#voter.pollEffect(); effect; effect = this.#voter.pollEffect()) {
      if (effect.type === 'send') {
        decodeLeaderMessage(encodeLeaderMessage(CONFIG, effect.message))
        continue
      }
      expect(effect.vote.claim.term > this.#saved.term, 'a voter accepts each term once')
      expect(effect.vote.claim.term < 2 ** 52, 'no request uses up the terms')
      this.#saved = effect.vote.claim
      const read = decodeVote(inputOf(random, this.#tally, encodeVote(effect.vote)))
      const isWhole = typeof read === 'string' || read.claim.term === this.#saved.term
      expect(isWhole, 'a changed file has no other term')
    }
  }
}
