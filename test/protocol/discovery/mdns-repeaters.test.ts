/** Nodes whose records come from a repeater: which of them are dialled, and by whom. */

import t from 'tap'
import type { MdnsNode, MdnsRecord } from '../../../protocol/discovery/mdns.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { nodeOf, recordsFrom, Tested } from '../../support/mdns.ts'

const ROUTER = '10.1.0.254'

function far(index: number, address = `10.2.0.${index}`): MdnsNode {
  return { ...nodeOf(index), address }
}

/**
 * Node 5 on 10.1.0.0/24, ten seconds after its start. Node 4 is its peer, and keeps the pulse
 * unless node 5 does.
 */
class Near extends Tested {
  readonly peers: Map<string, string>
  readonly #isKeeper: boolean

  constructor({ isKeeper = false, node = nodeOf(5) } = {}) {
    const peers = new Map([[nodeOf(4).uuid, nodeOf(4).address]])
    super(node, { bits: 24, addressOf: (uuid) => peers.get(uuid) })
    this.peers = peers
    this.#isKeeper = isKeeper
    this.start().wait(10)
  }

  /** @returns the different reports in that time, except those of node 4. */
  wait(seconds: number): string[] {
    for (let count = 0; count < seconds; count++) {
      if (!this.#isKeeper) this.hearPulse(nodeOf(4))
      this.until(this.now + 1_000)
    }
    return [...new Set(this.told.splice(0))].filter((line) => !line.startsWith('04'))
  }

  repeat(node: MdnsNode, address = ROUTER): this {
    return this.hear({ answers: Object.values(recordsFrom(node)) }, { address })
  }

  enter({ uuid, address }: MdnsNode): this {
    this.peers.set(uuid, address)
    return this
  }
}

t.test('the keeper dials the node behind a repeater (mdns.md 3.3, 9.3)', async (t) => {
  const near = new Near({ isKeeper: true }).repeat(far(2))
  t.same(near.wait(1), ['02 at 10.2.0.2:1002'])
  t.match(
    near.table.diagnostics(near.now).instances,
    wholeList([{ address: '10.2.0.2', repeater: ROUTER }]),
  )
})

t.test(
  'without its A, a node is asked for, and the repeater is not dialled (mdns.md 3.4, 5.3)',
  async (t) => {
    const { srv, txt, address } = recordsFrom(far(2))
    const near = new Near({ isKeeper: true })
    near.take()
    t.same(near.hear({ answers: [srv, txt] }, { address: ROUTER }).wait(1), [])
    t.equal(near.questions()[0]?.asked, `SRV n2, A ${address.name}`)
    t.same(near.hear({ answers: [srv, address] }, { address: ROUTER }).wait(1), [
      '02 at 10.2.0.2:1002',
    ])
  },
)

t.test('a host that is not local is never asked for', async (t) => {
  const { srv, txt } = recordsFrom(far(2))
  const near = new Near()
  near.hear({ answers: [{ ...srv, target: 'example.org' } as MdnsRecord, txt] }).wait(10)
  t.notOk(near.questions().some(({ asked }) => asked.includes('example')))
})

t.test('other nodes do not dial it, and warn once after 15 s (mdns.md 9.3, 9.4)', async (t) => {
  const near = new Near().repeat(far(2))
  t.same(near.wait(14), [])
  t.same(near.wait(1), [`02 behind ${ROUTER}: unproven`])
  t.same(near.repeat(far(2)).wait(60), [])
})

t.test(
  'a node dials for 30 s after its first peer behind that repeater (mdns.md 9.3)',
  async (t) => {
    const near = new Near().repeat(far(2)).repeat(far(3)).repeat(far(6), '10.1.0.66')
    t.same(near.enter(far(2)).wait(1), ['03 at 10.2.0.3:1003'])
    near.enter(far(3)).enter(far(6)).wait(30)
    t.same(
      near.repeat(far(7)).repeat(far(8)).enter(far(7)).wait(10),
      [],
      'later peers allow nothing',
    )
  },
)

t.test(
  'a peer at another address than the repeated one proves nothing (mdns.md 9.3)',
  async (t) => {
    const near = new Near().repeat(far(2)).repeat(far(3))
    t.same(near.enter(far(2, '10.1.0.2')).wait(10), [])
  },
)

t.test('a node that was met is dialled again, at that address alone (mdns.md 9.3)', async (t) => {
  const near = new Near().repeat(far(2)).enter(far(2))
  near.wait(40)
  near.peers.delete(far(2).uuid)
  t.same(near.wait(1), ['02 at 10.2.0.2:1002'])
  t.same(near.repeat(far(2, '10.2.0.99')).wait(1), [])
})

t.test('not even the keeper dials its own subnet or the internet (mdns.md 9.1)', async (t) => {
  const others = ['203.0.113.7', '127.0.0.1', '169.254.0.7', '224.0.0.1', '0.0.0.0', 'x']
  const cases = [['10.1.0.2', 'own-subnet'], ...others.map((address) => [address, 'not-private'])]
  for (const [address, obstacle] of cases) {
    const near = new Near({ isKeeper: true }).repeat(far(2, address))
    t.same(near.wait(20), [`02 behind ${ROUTER}: ${obstacle}`], address)
  }
  const campus = new Near({ isKeeper: true, node: far(5, '198.51.100.5') })
  t.same(campus.repeat(far(2, '198.51.7.2'), '198.51.100.1').wait(1), ['02 at 198.51.7.2:1002'])
})

t.test('a repeater does not move a node that speaks for itself (mdns.md 9.2)', async (t) => {
  const near = new Near({ isKeeper: true }).meet(nodeOf(2)).repeat(far(2))
  t.same(near.wait(1), ['02 at 10.1.0.2:1002'])
  near.table.handleExit(nodeOf(2).uuid, near.now)
  t.same(near.repeat(far(2)).wait(1), ['02 at 10.2.0.2:1002'])
})

t.test('each link has a keeper of its own (mdns.md 8.1)', async (t) => {
  const near = new Near({ isKeeper: true }).hearPulse(far(2), ROUTER)
  near.pulses = []
  t.ok(near.until(near.now + 5_000).pulses.length > 0)
})
