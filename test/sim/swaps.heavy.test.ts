/** Two machines get each other's addresses, as after a restart of their DHCP server. */

import t from 'tap'
import { Simulation } from '../../sim/index.ts'

const SEEDS = Number(process.env.LYRE_RUNS ?? 2)

async function swap(seed: number, { reset, gapMs, hasOnePort }) {
  const simulation = new Simulation({ seed, fidelity: 'message' })
  const lyres = ['ada', 'bob', 'cy'].map((name, index) =>
    simulation.createLyre({ name, mailboxPort: 50_000 + (hasOnePort ? 0 : index) }),
  )

  const exits: string[] = []
  let missing = 0
  for (const lyre of lyres) {
    lyre.on('whisper', () => missing--)
    lyre.on('exit', ({ peer, cause }) => exits.push(`${lyre.name} ${peer.name} ${cause}`))
    await lyre.start()
    await simulation.run(simulation.random.below(2_000))
  }
  await simulation.run(3_000 + simulation.random.below(2_000))

  const talk = async (ms: number) => {
    for (let at = 0; at < ms; at += 250) {
      for (const from of lyres) {
        for (const to of lyres.filter((lyre) => lyre !== from)) {
          from.whisper(to.uuid, 'x')
          missing++
        }
      }
      await simulation.run(250)
    }
  }

  const [ada, bob] = lyres
  const [ours, theirs] = [ada, bob].map(({ endpoint }) => new URL(endpoint).hostname)
  simulation.moveTo(ada, undefined, { reset })
  simulation.moveTo(bob, ours, { reset })
  await talk(gapMs)
  simulation.moveTo(ada, theirs, { reset })
  await talk(10_000)
  await simulation.run(10_000)

  return { exits, missing }
}

for (const reset of [false, true]) {
  for (const hasOnePort of [false, true]) {
    const name = `${reset ? 'broken' : 'dead'} connections, ${hasOnePort ? 'the same port' : 'other ports'}`
    t.test(`nodes that swap addresses lose nothing: ${name} (harmony.md 5.7)`, async (t) => {
      for (let seed = 1; seed <= SEEDS; seed++) {
        for (const gapMs of [0, 1_500]) {
          const result = await swap(seed, { reset, gapMs, hasOnePort })
          t.same(result, { exits: [], missing: 0 }, `seed ${seed}, ${gapMs} ms apart`)
        }
      }
    })
  }
}
