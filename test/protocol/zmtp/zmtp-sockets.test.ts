import t from 'tap'
import { utf8 } from '../../../protocol/base/bytes.ts'
import type { Command, Metadata } from '../../../protocol/zmtp/mechanism.ts'
import { Refusal } from '../../../protocol/zmtp/refusal.ts'
import { type AnySocketType, NullMechanism, PARTNERS } from '../../../protocol/zmtp/zmtp.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { connectionOf, exchange, plain } from '../../support/zmtp.ts'

/** NULL, which answers only after its owner has decided. */
class WaitingMechanism {
  readonly name = 'NULL'
  readonly #inner = new NullMechanism({ socketType: 'REP' })
  decision: 'accept' | Refusal | undefined

  get peer(): Metadata | undefined {
    return this.decision === 'accept' ? this.#inner.peer : undefined
  }

  handleCommand(command: Command): void {
    this.#inner.handleCommand(command)
  }

  pollCommand(): Uint8Array | undefined {
    if (this.decision instanceof Refusal) throw this.decision
    return this.decision && this.#inner.pollCommand()
  }
}

function waitingPair() {
  const mechanism = new WaitingMechanism()
  const client = connectionOf({ socketType: 'REQ' })
  const pair = [connectionOf({ socketType: 'REP', mechanism }), client] as const
  return { mechanism, pair, first: exchange(pair) }
}

t.test('a handshake goes on without new bytes after a decision (zmtp.md 4.11)', async (t) => {
  const { mechanism, pair, first } = waitingPair()
  t.strictSame(first, { left: [], right: [] })
  mechanism.decision = 'accept'
  t.equal(pair[0].pollEvent(0)?.type, 'ready')
  t.strictSame(exchange(pair).right.map(plain), ['ready -'])
})

t.test('a late refusal reaches the peer with only its reason (zmtp.md 4.11)', async (t) => {
  for (const reason of ['400', undefined]) {
    const { mechanism, pair } = waitingPair()
    mechanism.decision = new Refusal('zmtp.md 4.11', 'not allowed', reason)
    t.equal(pair[0].pollEvent(0)?.type, 'closed')
    const { right } = exchange(pair)
    if (reason === undefined) t.strictSame(right, [])
    else t.match(right, wholeList([{ type: 'closed', error: { reason } }]))
  }
})

t.test('each socket type talks to its partners only (zmtp.md 4.2)', async (t) => {
  const types = Object.keys(PARTNERS) as AnySocketType[]
  const pairs = types.flatMap((one) =>
    types
      .filter((other) => {
        const pair = [
          connectionOf({ socketType: one }),
          connectionOf({ socketType: other }),
        ] as const
        return one <= other && exchange(pair).left[0]?.type === 'ready'
      })
      .map((other) => `${one}-${other}`),
  )
  t.equal(
    pairs.sort().join(' '),
    'DEALER-DEALER DEALER-REP DEALER-ROUTER PAIR-PAIR PUB-SUB PUB-XSUB PULL-PUSH REP-REQ REQ-ROUTER ROUTER-ROUTER SUB-XPUB XPUB-XSUB',
  )
})

t.test('an XPUB reports other messages beside subscriptions (zmtp.md 7.2)', async (t) => {
  const pair = [connectionOf({ socketType: 'XPUB' }), connectionOf({ socketType: 'XSUB' })] as const
  exchange(pair)
  pair[1].subscribe(utf8('a'))
  pair[1].send([utf8('b')])
  t.strictSame(exchange(pair).left.map(plain), ['subscribe 61', 'message 62'])
})

t.test('the PING of a socket promises its time to live (zmtp.md 5.1)', async (t) => {
  const pair = [connectionOf({ socketType: 'PUSH' }), connectionOf({ socketType: 'PULL' })] as const
  exchange(pair)
  pair[0].ping(new Uint8Array(0), 1_250)
  exchange(pair, 50)
  t.equal(pair[1].pollTimeout(), 1_250)
})
