/** Both sides of a pairing, without a network. */

import fc from 'fast-check'
import t from 'tap'
import { utf8 } from '../../../protocol/base/bytes.ts'
import {
  decodePairing,
  encodePairing,
  PairingExchange,
  type PairingMessage,
  type PairingSecrets,
} from '../../../protocol/security/pairing.ts'
import {
  PairingMember,
  type PairingMemberEffect,
} from '../../../protocol/security/pairing-member.ts'
import {
  PairingNewcomer,
  type PairingNewcomerEffect,
  type PairingNewcomerOptions,
} from '../../../protocol/security/pairing-newcomer.ts'
import { testCiphers } from '../../support/ciphers.ts'
import { holds } from '../../support/holds.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { pattern } from '../../support/octets.ts'

const MEMBER = { uuid: 'a'.repeat(32), name: 'wren-lute' }
const NEWCOMER = 'b'.repeat(32)
const KEY_TEXT = 'the key of the network'
const UNTIL = 60_000

function memberOf(ciphers = testCiphers): PairingMember {
  return new PairingMember({ ciphers, uuid: MEMBER.uuid, keyText: KEY_TEXT, until: UNTIL })
}

function newcomerOf(code: string, more: Partial<PairingNewcomerOptions> = {}): PairingNewcomer {
  const options = { ciphers: testCiphers, uuid: NEWCOMER, code, name: 'ada', from: MEMBER.name }
  return new PairingNewcomer({ ...options, until: UNTIL, ...more })
}

/** All effects that wait. */
function effectsOf<Effect>(side: { pollEffect(): Effect | undefined }): Effect[] {
  const effects: Effect[] = []
  for (let next = side.pollEffect(); next !== undefined; next = side.pollEffect())
    effects.push(next)
  return effects
}

/** The messages in these effects. */
function messagesIn(effects: readonly (PairingMemberEffect | PairingNewcomerEffect)[]) {
  return effects.flatMap((effect) => (effect.type === 'whisper' ? [effect.content] : []))
}

/**
 * Lets a newcomer enter, and carries whispers until both sides wait.
 * @param change returns what arrives in place of each message.
 * @returns everything else that the sides have to do.
 */
function pair(
  member: PairingMember,
  newcomer: PairingNewcomer,
  {
    uuid = NEWCOMER,
    change = (content) => [content],
  }: {
    readonly uuid?: string
    readonly change?: (content: Uint8Array, message: PairingMessage) => readonly Uint8Array[]
  } = {},
) {
  const others: (PairingMemberEffect | PairingNewcomerEffect)[] = []
  const arriving = (content: Uint8Array) =>
    change(content, decodePairing([content]) as PairingMessage).map((changed) => [changed])

  member.handleEnter(uuid)
  for (let moved = true; moved; ) {
    const fromMember = effectsOf(member)
    for (const effect of fromMember) {
      if (effect.type !== 'whisper') others.push(effect)
      else if (effect.to === uuid) {
        for (const content of arriving(effect.content)) newcomer.handleWhisper(MEMBER, content, 0)
      }
    }

    const fromNewcomer = effectsOf(newcomer)
    for (const effect of fromNewcomer) {
      if (effect.type !== 'whisper') others.push(effect)
      else for (const content of arriving(effect.content)) member.handleWhisper({ uuid }, content)
    }

    moved = fromMember.length + fromNewcomer.length > 0
  }
  return others
}

/** A code that the member does not show. */
function wrongCode({ code }: PairingMember): string {
  return code === '000000' ? '000001' : '000000'
}

const JOINED = [
  { type: 'paired', text: KEY_TEXT },
  { type: 'joined', name: 'ada' },
]

t.test('a newcomer with the code gets the key (pairing.md 2.2, 3.1, 3.3 and 3.5)', async (t) => {
  const member = memberOf()
  const newcomer = newcomerOf(member.code)
  t.same(pair(member, newcomer), JOINED)
  t.same([member.pollTimeout(), newcomer.pollTimeout()], [Infinity, Infinity], 'both are done')
  member.handleEnter(NEWCOMER)
  member.handleExit(NEWCOMER)
  newcomer.handleExit(MEMBER.uuid)
  member.handleTimeout(UNTIL)
  newcomer.handleTimeout(UNTIL)
  t.same([...effectsOf(member), ...effectsOf(newcomer)], [])
})

t.test('a wrong code is refused, and the member draws another (pairing.md 4.2)', async (t) => {
  const member = memberOf()
  const before = member.code
  const ended = pair(member, newcomerOf(wrongCode(member)))
  t.same(ended, [
    { type: 'code', code: member.code },
    { type: 'refused', guessesLeft: 9 },
  ])
  t.not(member.code, before)
  t.same(pair(member, newcomerOf(member.code)), JOINED, 'the new code works')
})

t.test('a newcomer that has an old code is refused, too (pairing.md 4.2)', async (t) => {
  const member = memberOf()
  const slow = 'c'.repeat(32)
  const sent = pair(member, newcomerOf(member.code, { uuid: slow }), {
    uuid: slow,
    change: (content, { type }) => (type === 'proof' ? [] : [content]),
  })
  t.same(sent, [], 'it has not proved anything yet')
  member.handleEnter(NEWCOMER)
  member.handleWhisper({ uuid: NEWCOMER }, [encodePairing('offer', pattern(16), pattern(32))])
  member.handleWhisper({ uuid: NEWCOMER }, [encodePairing('proof', pattern(32))])
  const refusal = encodePairing('refusal', Uint8Array.of(9))
  const refused = effectsOf(member).filter(
    (effect) => effect.type === 'whisper' && Buffer.from(effect.content).equals(refusal),
  )
  t.same(refused.map((effect) => effect.type === 'whisper' && effect.to).sort(), [NEWCOMER, slow])
})

t.test('ten wrong codes end the pairing (pairing.md 4.3)', async (t) => {
  const member = memberOf()
  for (let left = 9; left > 0; left--) {
    t.match(
      pair(member, newcomerOf(wrongCode(member))),
      wholeList([{ type: 'code' }, { guessesLeft: left }]),
    )
  }
  t.same(pair(member, newcomerOf(wrongCode(member))), [
    { type: 'guessed' },
    { type: 'refused', guessesLeft: 0 },
  ])
  t.same(pair(member, newcomerOf(member.code)), [])
})

t.test('codes have six digits and are equally likely (pairing.md 4.1)', async (t) => {
  for (const [drawn, code] of [
    [['00000007'], '000007'],
    [['000f423f'], '999999'],
    [['000f4240'], '000000'],
    // 4,294,000,000 and above would make some codes likelier than others.
    [['fff13d80', 'ffffffff', '00000001'], '000001'],
  ] as const) {
    const values = drawn.values()
    const random = () => new Uint8Array(Buffer.from(values.next().value ?? '', 'hex'))
    t.equal(memberOf({ ...testCiphers, random }).code, code)
    t.equal(values.next().done, true, 'all were used')
  }
})

t.test('the member tells nothing about the code before the proof (pairing.md 3.2)', async (t) => {
  const member = memberOf()
  member.handleEnter(NEWCOMER)
  member.handleWhisper({ uuid: NEWCOMER }, [encodePairing('proof', pattern(32))])
  for (let count = 0; count < 3; count++) {
    member.handleWhisper({ uuid: NEWCOMER }, [encodePairing('offer', pattern(16), pattern(32))])
  }
  const types = messagesIn(effectsOf(member)).map((content) => decodePairing([content])?.type)
  t.same(types, ['invite', 'answer'], 'one answer for each code')
})

t.test('a newcomer that leaves without a word needs a new code (pairing.md 4.4)', async (t) => {
  const member = memberOf()
  const before = member.code
  const change = (content: Uint8Array, { type }: PairingMessage) =>
    type === 'key' ? [] : [content]
  t.same(pair(member, newcomerOf(before), { change }), [])
  const late = 'c'.repeat(32)
  t.same(pair(member, newcomerOf(before, { uuid: late }), { uuid: late }), [], 'the code is used')
  member.handleExit(late)
  t.same(effectsOf(member), [], 'another peer may leave')
  member.handleExit(NEWCOMER)
  t.same(effectsOf(member), [{ type: 'code', code: member.code }])
  t.not(member.code, before)
})

t.test('a weak share ends the exchange on both sides (pairing.md 3.4)', async (t) => {
  const weak = new Uint8Array(32)
  for (const [type, forged, outcome] of [
    ['answer', encodePairing('answer', weak), [{ type: 'left' }]],
    ['offer', encodePairing('offer', pattern(16), weak), []],
  ] as const) {
    const member = memberOf()
    const change = (content: Uint8Array, message: PairingMessage) =>
      message.type === type ? [forged, content] : [content]
    t.same(pair(member, newcomerOf(member.code), { change }), outcome, type)
  }
})

t.test(
  'a side refuses its own share, also with the highest bit set (pairing.md 3.6)',
  async (t) => {
    const inputs = { code: '123456', newcomer: NEWCOMER, member: MEMBER.uuid }
    const random = { invited: pattern(16), offered: pattern(16) }
    const exchange = new PairingExchange(testCiphers, { ...inputs, ...random })
    const { share } = exchange
    const flipped = (bit: number): Uint8Array => share.with(31, (share[31] as number) ^ bit)
    for (const side of ['newcomer', 'member'] as const) {
      t.equal(exchange.finish(share.slice(), side), undefined)
      t.equal(exchange.finish(flipped(0x80), side), undefined)
      t.ok(exchange.finish(flipped(0x40), side), 'another point is accepted')
    }
  },
)

t.test('a newcomer uses its code with one member (pairing.md 2.3)', async (t) => {
  const invite = [encodePairing('invite', pattern(16))]
  const other = { uuid: 'd'.repeat(32), name: 'finch-harp' }

  const any = newcomerOf('123456', { from: undefined })
  any.handleWhisper(MEMBER, invite, 1_000)
  t.equal(any.pollTimeout(), 1_500)
  any.handleTimeout(1_499)
  t.same(effectsOf(any), [], 'others may still answer')
  any.handleWhisper(other, invite, 1_400)
  any.handleTimeout(1_500)
  t.same(effectsOf(any), [{ type: 'several', names: [MEMBER.name, other.name] }])

  const lone = newcomerOf('123456', { from: undefined })
  lone.handleWhisper(other, invite, 0)
  lone.handleExit(other.uuid)
  lone.handleTimeout(500)
  t.same(effectsOf(lone), [], 'the only member has left')
  lone.handleWhisper(MEMBER, invite, 600)
  lone.handleTimeout(1_100)
  t.match(effectsOf(lone), wholeList([{ type: 'whisper', to: MEMBER.uuid }]))

  const choosy = newcomerOf('123456')
  choosy.handleWhisper(other, invite, 0)
  t.same(effectsOf(choosy), [])
  choosy.handleWhisper(MEMBER, invite, 0)
  choosy.handleWhisper(other, invite, 0)
  t.match(effectsOf(choosy), wholeList([{ type: 'whisper', to: MEMBER.uuid }]))
  choosy.handleExit(other.uuid)
  choosy.handleExit(MEMBER.uuid)
  t.same(effectsOf(choosy), [{ type: 'left' }])
})

t.test('invites with other names than those of pairing are ignored (pairing.md 2.4)', async (t) => {
  for (const name of [
    '',
    'wren',
    'Wren-lute',
    'wren-lute-',
    '\u001b[2J-lute',
    `${'x'.repeat(17)}-x`,
  ]) {
    const newcomer = newcomerOf('123456', { from: name })
    newcomer.handleWhisper({ ...MEMBER, name }, [encodePairing('invite', pattern(16))], 0)
    t.same(effectsOf(newcomer), [], JSON.stringify(name))
  }
})

t.test('both sides give up in time', async (t) => {
  const member = memberOf()
  const newcomer = newcomerOf(member.code, { from: 'somebody else' })
  t.same(pair(member, newcomer), [])
  for (const side of [member, newcomer]) {
    t.equal(side.pollTimeout(), UNTIL)
    side.handleTimeout(UNTIL - 1)
    side.handleTimeout(UNTIL)
  }
  t.same(effectsOf(member), [{ type: 'late' }])
  t.same(effectsOf(newcomer), [{ type: 'late', names: [MEMBER.name] }])
})

t.test('messages that are repeated, cut or strange change nothing (pairing.md 2.1)', async (t) => {
  const random = fc.uint8Array({ maxLength: 80 })
  const strange = fc.oneof(
    random,
    random.map((octets) => Uint8Array.of(1, (octets[0] ?? 0) % 8, ...octets)),
  )
  const noise = fc.array(strange, { maxLength: 3 })
  const options = fc.record({ before: noise, after: noise, cutAt: fc.nat(), repeats: fc.boolean() })
  holds(t, 'the newcomer still gets the key', options, ({ before, after, cutAt, repeats }) => {
    // These would be valid messages, from an honest side or from an attacker who uses up a code.
    const isNoise = (octets: Uint8Array) => decodePairing([octets]) === undefined
    const member = memberOf()
    const others = pair(member, newcomerOf(member.code), {
      change: (content) => [
        ...before.filter(isNoise),
        ...[content.subarray(0, cutAt % content.length)].filter(isNoise),
        content,
        ...(repeats ? [content] : []),
        ...after.filter(isNoise),
      ],
    })
    return JSON.stringify(others) === JSON.stringify(JOINED)
  })
})

t.test('a third party cannot disturb a pairing (pairing.md 2.1)', async (t) => {
  const messages = fc.oneof(
    fc.uint8Array({ maxLength: 80 }),
    fc.constantFrom(
      encodePairing('answer', pattern(32)),
      encodePairing('key', pattern(32), pattern(40)),
      encodePairing('joined', pattern(40)),
      encodePairing('refusal', Uint8Array.of(0)),
    ),
  )
  const stranger = { uuid: 'e'.repeat(32), name: 'stranger' }

  holds(t, 'both sides ignore it', fc.array(messages, { maxLength: 5 }), (contents) => {
    const member = memberOf()
    const newcomer = newcomerOf(member.code)
    const others = pair(member, newcomer, {
      change: (content) => {
        for (const rubbish of contents) {
          member.handleWhisper(stranger, [rubbish])
          newcomer.handleWhisper(stranger, [rubbish, rubbish], 0)
          newcomer.handleWhisper(stranger, [rubbish], 0)
        }
        return [content]
      },
    })
    return JSON.stringify(others) === JSON.stringify(JOINED)
  })
})

t.test('somebody without the code cannot pass for a member (pairing.md 3.3)', async (t) => {
  const newcomer = newcomerOf('123456')
  const invited = pattern(16)
  const invite = encodePairing('invite', invited)
  newcomer.handleWhisper(MEMBER, [invite], 0)
  const { parts } = decodePairing(messagesIn(effectsOf(newcomer))) as PairingMessage
  const [offered, share] = parts as [Uint8Array, Uint8Array]
  const inputs = { code: '654321', newcomer: NEWCOMER, member: MEMBER.uuid, invited, offered }
  const guess = new PairingExchange(testCiphers, inputs)
  const { memberTag, keyBox } = guess.finish(share, 'member') as PairingSecrets
  const key = encodePairing('key', memberTag, keyBox.seal(utf8('a key of the attacker')))
  newcomer.handleWhisper(MEMBER, [encodePairing('answer', guess.share)], 0)
  t.equal(decodePairing(messagesIn(effectsOf(newcomer)))?.type, 'proof')
  newcomer.handleWhisper(MEMBER, [key], 0)
  t.same(effectsOf(newcomer), [])
})

t.test('one code serves ten exchanges, and one pairing a hundred (pairing.md 4.5)', async (t) => {
  const member = memberOf()
  const answered = new Map<string, number>()
  const ends: string[] = []
  for (let number = 0; number < 120; number++) {
    const uuid = String(number).padStart(32, '0')
    member.handleEnter(uuid)
    member.handleWhisper({ uuid }, [encodePairing('offer', pattern(16), pattern(32))])
    const effects = effectsOf(member)
    ends.push(...effects.filter(({ type }) => type === 'guessed').map(({ type }) => type))
    const answers = messagesIn(effects).filter(
      (content) => decodePairing([content])?.type === 'answer',
    )
    answered.set(member.code, (answered.get(member.code) ?? 0) + answers.length)
    member.handleExit(uuid)
  }
  t.same([[...answered.values()], ends], [new Array(10).fill(10), ['guessed']])
})

t.test('an owner gives no key, and both sides get one for the admission', async (t) => {
  const member = new PairingMember({
    ciphers: testCiphers,
    uuid: MEMBER.uuid,
    keyText: KEY_TEXT,
    until: UNTIL,
    admits: true,
  })
  const [ours, theirs] = pair(member, newcomerOf(member.code))
  t.match(ours, { type: 'proved', uuid: NEWCOMER })
  t.same(theirs, { ...ours, uuid: MEMBER.uuid })
})
