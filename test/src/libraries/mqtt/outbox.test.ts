import t from 'tap'
import { BrokerOutbox } from '../../../../src/libraries/mqtt/outbox.ts'
import { SizeLimit } from '../../../../src/libraries/mqtt/size-limit.ts'

function createOutbox() {
  const sent = []
  const deferred = []
  const client = {
    publish: (_, payload) => sent.push(`client ${payload.length}`),
    stream: { writableLength: 0, write: (bytes) => sent.push(bytes.toString('hex')) },
  }
  const clock = { now: () => 0, defer: (act) => deferred.push(act) }
  const scope = { lyre: { clock }, own() {}, timer: () => ({ by() {} }) }
  const outbox = new BrokerOutbox(
    { scope, client, limits: {}, progress: { begin() {} } },
    new SizeLimit({}),
    { out: { passed: 0 } },
  )
  const publish = (length) => outbox.publish('a/b', { payload: new Uint8Array(length).fill(0x78) })
  const endTurn = () => {
    for (const act of deferred.splice(0)) act()
  }
  return { outbox, sent, publish, endTurn }
}

t.test(
  'small shouts of a turn are one write, and keep their order among other messages',
  async (t) => {
    const { outbox, sent, publish, endTurn } = createOutbox()
    for (const length of [1, 0, 122, 5_000, 1]) publish(length)
    outbox.retain('state', [{ payload: new Uint8Array(2) }])
    publish(2)
    endTurn()
    t.same(sent, [
      'client 1',
      `30060003612f62003080010003612f6200${'78'.repeat(122)}`,
      'client 5000',
      '30070003612f620078',
      'client 2',
      '30080003612f62007878',
    ])
  },
)

t.test('a full batch is written at once, and none after the end', async (t) => {
  const { outbox, sent, publish, endTurn } = createOutbox()
  for (let count = 0; count < 18; count++) publish(4_000)
  outbox.close()
  endTurn()
  t.same(
    sent.slice(1).map((hex) => hex.length / 2),
    [16 * 4_009],
  )
})
