/**
 * Start, send in a loop and stop, under random faults that are shorter than the expired timeout.
 * Each running member gets each message, also one whose program is slow.
 */

import t from 'tap'
import { Simulation } from '../../sim/index.ts'
import { Random } from '../../sim/world/random.ts'

const SEEDS = 8
/** Together they are more than a queue or a stream can hold. */
const COUNT = 700
const BYTES = 60_000
const GROUP = 'SAMPLES'

/** Runs a member whose loop needs this time for each message. */
async function read(simulation, lyre, ms) {
  const numbers = []
  for await (const event of lyre.events()) {
    if (event.type === 'overrun') numbers.push('overrun')
    if (event.type !== 'shout') continue
    numbers.push(Buffer.from(event.content[0]).readUInt32BE())
    if (ms > 0) await simulation.sleep(ms)
  }
  return numbers
}

async function send(lyre) {
  const block = Buffer.alloc(BYTES)
  for (let number = 0; number < COUNT; number++) {
    block.writeUInt32BE(number)
    lyre.shout(GROUP, block)
    if (lyre.congested({ group: GROUP })) await lyre.drained({ group: GROUP })
  }
  await lyre.stop()
}

/** One fault at a time, with a pause in which the nodes find each other again. */
async function disturb(simulation, random, [sender, ...members]) {
  while (sender.state !== 'stopped') {
    await simulation.sleep(random.between(0, 6_000))
    const member = random.pick(members)
    const ms = random.between(100, 12_000)
    const fault = random.pick(['reset', 'member away', 'sender away'])
    if (fault === 'reset') simulation.reset(sender, member)
    else {
      const heal = simulation.partition([[fault === 'member away' ? member : sender]])
      await simulation.sleep(ms)
      heal()
      await simulation.sleep(8_000)
    }
  }
}

for (let seed = 1; seed <= SEEDS; seed++) {
  t.test(`a job loses no message from its start to its stop, seed ${seed}`, async (t) => {
    const random = new Random(seed)
    const links = { latencyMs: random.between(1, 30), bandwidthBytes: 5_000_000 }
    const simulation = new Simulation({ seed, links })
    t.teardown(() => simulation.stop())
    const members = ['fast', 'slow', 'other'].map((name) => simulation.createLyre({ name }))
    const slowMs = random.between(20, 120)
    const readings = members.map((lyre) =>
      read(simulation, lyre, lyre.name === 'slow' ? slowMs : 0),
    )
    for (const member of members) await member.start().then(() => member.join(GROUP))
    await simulation.run(random.between(0, 5_000))

    const sender = simulation.createLyre({ name: 'job', searchMs: 2_000 })
    const warnings = []
    sender.on('warning', ({ text }) => warnings.push(text))
    await simulation.runUntil(sender.start())
    const ends = [send(sender), disturb(simulation, random, [sender, ...members])]
    await simulation.runUntil(Promise.all(ends), { timeoutMs: 1_000_000 })

    const stops = members.map((member) => member.stop())
    await simulation.runUntil(Promise.all([...stops, ...readings]), { timeoutMs: 200_000 })
    const expected = [...Array(COUNT).keys()].join()
    for (const numbers of await Promise.all(readings)) t.equal(numbers.join(), expected)
    t.strictSame(warnings, [])
  })
}
