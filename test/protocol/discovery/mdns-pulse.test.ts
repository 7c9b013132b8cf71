/** The pulse, by which nodes notice that their link has grown. */

import t from 'tap'
import { MDNS_SERVICE, pulseNameOf, pulseOf } from '../../../protocol/discovery/mdns.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { nodeOf, recordsFrom, Tested } from '../../support/mdns.ts'

/** Node 5, which has heard the pulse of node 7 each 4 s since its start. */
function follower(until = 60_000): Tested {
  return follow(new Tested(nodeOf(5)).start(), until)
}

function follow(tested: Tested, until: number): Tested {
  while (tested.now < until) tested.hearPulse(nodeOf(7)).until(tested.now + 4_000)
  return tested
}

/** Node 5, which has been alone for a minute. */
function keeper(): Tested {
  const tested = new Tested(nodeOf(5)).start().until(60_000)
  tested.take()
  tested.pulses = []
  return tested
}

function announcementsOf(tested: Tested): number[] {
  return tested
    .take()
    .filter(({ packet }) => packet.type === 'response')
    .map(({ at }) => at)
}

t.test('a node that hears no pulse asks for it and answers (mdns.md 8.1, 8.2)', async (t) => {
  const { pulses } = new Tested().start().until(60_000)
  const { srv, txt, address } = recordsFrom(nodeOf(1))
  const [question, answer] = pulses
  t.same(question?.packet.questions, [{ name: '_zre-pulse-5670.local', type: 'PTR' }])
  t.same(answer?.packet.answers, [{ ...pulseOf(5670, srv.name), ttl: 5 }])
  t.same(answer?.packet.additionals, [srv, txt, address])
  const times = pulses.map(({ at }) => at)
  t.ok(times[0] && times[0] >= 4_500 && times[0] <= 6_500)
  for (let index = 2; index < times.length; index += 2) {
    const ageMs = (times[index] as number) - (times[index - 1] as number)
    t.ok(ageMs >= 4_000 && ageMs <= 4_250, `asked again after ${ageMs} ms`)
  }
})

t.test('other nodes are quiet until three pulses are missing (mdns.md 8.1, 8.2)', async (t) => {
  const tested = follower().ask('PTR', pulseNameOf(5670))
  t.same(tested.until(56_000 + 12_499).pulses, [])
  t.ok(tested.until(56_000 + 14_500).pulses.length > 0)
})

t.test('of two keepers, the one with the larger uuid gives up (mdns.md 8.3)', async (t) => {
  const goesOn = (hear: (tested: Tested) => Tested) =>
    hear(keeper()).until(70_000).pulses.length > 0
  t.notOk(goesOn((tested) => tested.hearPulse(nodeOf(4))))
  t.ok(goesOn((tested) => tested.hearPulse(nodeOf(6))))
  t.ok(
    goesOn((tested) => tested.hearPulse(nodeOf(4, 5671))),
    'another network has its own',
  )
})

t.test('only the keeper goes on asking for all nodes (mdns.md 5.1, 5.5)', async (t) => {
  const tested = follower()
  const countAll = () => tested.questions().filter(({ asked }) => asked.startsWith('PTR')).length
  t.equal(countAll(), 3)
  tested.table.handleExit(nodeOf(9).uuid, tested.now)
  tested.table.handleEnter(nodeOf(8).uuid, tested.now)
  follow(tested, 120_000)
  t.equal(countAll(), 0)
})

t.test('the pulse of a stranger makes a node announce itself, once (mdns.md 8.4)', async (t) => {
  const tested = follower()
  tested.take()
  for (let count = 0; count < 20; count++) tested.hearPulse(nodeOf(3)).until(tested.now + 1_000)
  const [first = 0, ...later] = announcementsOf(tested)
  t.ok(first >= 60_000 && first <= 61_500)
  t.same(
    later.map((at) => Math.round(at - first)),
    [1_000, 3_000],
  )
})

t.test('so does the pulse of a node that was lost (mdns.md 8.4)', async (t) => {
  const tested = follower()
  tested.take()
  tested.table.handleExit(nodeOf(7).uuid, tested.now)
  t.equal(announcementsOf(follow(tested, 80_000)).length, 3)
})

t.test('the keeper asks for all nodes if an unknown peer enters (mdns.md 8.5)', async (t) => {
  const tested = keeper().meet(nodeOf(2))
  tested.table.handleEnter(nodeOf(2).uuid, tested.now)
  t.same(tested.until(60_200).questions(), [])
  tested.table.handleEnter(nodeOf(3).uuid, tested.now)
  t.match(tested.until(60_400).questions(), wholeList([{ asked: 'PTR _zre._tcp.local' }]))
})

t.test('a node that has lost more than 12 peers asks for none of them (mdns.md 5.5)', async (t) => {
  const tested = keeper()
  for (let index = 10; index < 23; index++)
    tested.meet(nodeOf(index)).table.handleExit(nodeOf(index).uuid, tested.now)
  t.same(tested.until(600_000).questions(), [])
})

t.test('a pointer waits until its SRV can go along (mdns.md 4.3)', async (t) => {
  const { srv } = recordsFrom(nodeOf(5))
  const causes = [
    (tested: Tested) => tested.ask('PTR', MDNS_SERVICE),
    (tested: Tested) => tested.start(),
  ]
  for (const cause of causes) {
    const tested = follower().ask('SRV', srv.name)
    tested.take()
    const answer = cause(tested)
      .until(61_000)
      .take()
      .find(({ packet }) => packet.type === 'response')
    t.equal(answer?.at, 61_000)
    t.ok(
      answer &&
        [...answer.packet.answers, ...answer.packet.additionals].some(({ type }) => type === 'SRV'),
    )
  }
})

t.test('a node is reported each second until it enters or leaves (mdns.md 3.7)', async (t) => {
  const peers = new Set<string>()
  const addressOf = (uuid: string) => (peers.has(uuid) ? '10.1.0.2' : undefined)
  const tested = new Tested(nodeOf(1), { bits: 24, addressOf }).start()
  const { srv, ...others } = recordsFrom(nodeOf(4))
  tested
    .meet(nodeOf(2))
    .meet(nodeOf(3))
    .meet(nodeOf(4), { ...others, srv: { ...srv, ttl: 4_500 } })
    .until(3_500)
  peers.add(nodeOf(2).uuid)
  tested.table.handleGoodbye(nodeOf(3).uuid, tested.now)
  const { told } = tested.until(300_000)
  t.same(
    ['02', '03', '04'].map((id) => told.filter((line) => line.startsWith(id)).length),
    [4, 4, 120],
  )
})

t.test('a keeper does not give up for a pulse that is withdrawn (mdns.md 8.3)', async (t) => {
  const other = nodeOf(4)
  const { srv, txt, address } = recordsFrom(other)
  const answers = [{ ...pulseOf(other.network, srv.name), ttl: 0 }]
  const tested = keeper().hear(
    { answers, additionals: [srv, txt, address] },
    { address: other.address },
  )
  t.ok(tested.until(70_000).pulses.length > 0)
})
