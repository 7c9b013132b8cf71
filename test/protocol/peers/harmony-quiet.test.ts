// Lyre nodes that watch their own connections need few pings, and replace dead connections soon.
// Rules 4.12, 4.13 and 5.16.

import t from 'tap'
import { endpointOf, harmonyOf, helloOf, line, uuidOf } from '../../support/harmony.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { Village } from '../../support/village.ts'

t.test('idle peers are pinged in turn, one in each step (harmony.md 4.13)', async (t) => {
  const turns = Array.from(
    { length: 100 },
    (_, index) => `${16_000 + 1_000 * index} zmtp-ping ${(index % 40) + 1}`,
  )
  t.strictSame(new Village(40).until(115_000), turns)
  t.strictSame(new Village(1).until(50_000), [
    '16000 zmtp-ping 1',
    '31000 zmtp-ping 1',
    '46000 zmtp-ping 1',
  ])
})

t.test('peers that speak over our connection share the turns (harmony.md 4.13)', async (t) => {
  const village = new Village(10)
  for (let peer = 11; peer <= 50; peer++) village.enterOverOurs(peer)
  village.until(15_000)
  const pings = village.until(215_000).map((line) => line.split(' zmtp-ping '))
  t.equal(pings.length, 200)
  t.equal(new Set(pings.map(([, peer]) => peer)).size, 50)
})

t.test('a peer that can no longer dial us gets more turns (harmony.md 4.13)', async (t) => {
  const village = new Village(100)
  village.until(120_000)
  village.machine.say(100, { type: 'ping-ok' }, 2)
  t.equal(village.until(180_000).filter((line) => line.endsWith('zmtp-ping 100')).length, 4)
})

t.test('behind a firewall, other machines wait for no turn (harmony.md 4.13)', async (t) => {
  const village = new Village(0)
  const { machine } = village
  const endpoint = 'tcp://10.0.0.0:49153'
  const session = { continues: false, told: 0, read: 0, token: 'token' }
  machine.discover(1, endpoint)
  machine.up(1, uuidOf(1), { session })
  machine.up(-1, uuidOf(1), { address: '10.0.0.0', session })
  machine.say(-1, helloOf(1, { endpoint }))
  for (const peer of [2, 3, 4]) village.enterOverOurs(peer)
  village.until(1_000)
  t.strictSame(
    village.until(18_000).filter((line) => !line.endsWith('zmtp-ping 1')),
    ['16100 zmtp-ping 2', '16100 zmtp-ping 3', '16100 zmtp-ping 4'],
  )
})

t.test('a machine without power is noticed long before its turn (harmony.md 4.12)', async (t) => {
  const village = new Village(100)
  village.until(60_000)
  village.running.delete(100)
  village.dead.add(100)
  const events = village.until(95_000).filter((line) => line.includes('p100'))
  t.strictSame(events, ['65000 evasive p100', '66000 silent p100', '90000 exit p100 expired'])
})

t.test('a peer whose beacons are lost is pinged, and stays (harmony.md 4.12)', async (t) => {
  const village = new Village(1)
  village.running.clear()
  t.strictSame(village.until(10_000), ['3000 zmtp-ping 1', '6000 zmtp-ping 1', '9000 zmtp-ping 1'])
})

t.test(
  'forged beacons keep a dead peer only until its turn is over (harmony.md 4.13)',
  async (t) => {
    const village = new Village(1)
    village.dead.add(1)
    t.strictSame(
      village.until(50_000).filter((line) => line.includes('exit')),
      ['47000 exit p1 expired'],
    )
  },
)

t.test('an occasional message takes its PING along (harmony.md 5.8)', async (t) => {
  const village = new Village(1)
  const { machine } = village
  machine.now = 200
  machine.whisper(1, 'rare')
  t.strictSame(machine.effects().map(line), ['send 1 whisper 2', 'zmtp-ping 1'])
  machine.pong(1)
  machine.whisper(1, 'frequent')
  t.strictSame(machine.effects().map(line), ['send 1 whisper 3'])
  t.strictSame(village.until(2_000), ['300 zmtp-ping 1'])
})

t.test('unconfirmed data outranks beacons, with growing patience (harmony.md 5.16)', async (t) => {
  const village = new Village(1)
  const { machine } = village
  village.until(1_000)
  village.dead.add(1).add(2)
  machine.whisper(1, 'lost on the way')
  t.match(village.until(5_000).slice(2), wholeList(['5000 close 1', /^5000 dial 2 .* again/]))
  machine.continue(2, 1)
  t.match(village.until(14_000), wholeList(['5100 zmtp-ping 2', '14000 close 2', /^14000 dial 3/]))
})

t.test('a slow link that makes progress is not renewed (harmony.md 5.16)', async (t) => {
  const village = new Village(1)
  const { machine } = village
  village.dead.add(1)
  machine.whisper(1, 'long')
  village.until(1_000)
  for (let at = 3_000; at < 60_000; at += 2_000) {
    machine.harmony.handleActivity(1, machine.now)
    t.strictSame(village.until(at), [])
  }
})

t.test('a peer that gives up its connection makes us test ours (harmony.md 5.16)', async (t) => {
  const village = new Village(1)
  village.until(1_400)
  village.dead.add(1)
  village.machine.continue(-2, 1)
  t.match(village.until(4_000), wholeList(['4000 close 1', /^4000 dial 2/]))
})

t.test(
  'nodes that start together check their peers at different times (harmony.md 4.6)',
  async (t) => {
    const firstSteps = [0x4000, 0xc000].map((node) => {
      const harmony = harmonyOf({ node })
      harmony.start(endpointOf(9))
      harmony.handleDiscovered({ uuid: uuidOf(1), endpoint: endpointOf(1), source: 'beacon' }, 0)
      harmony.handleTimeout(0)
      return harmony.pollTimeout()
    })
    t.strictSame(firstSteps, [750, 250])
  },
)
