/** Findings of a node whose only peers run on its own machine. */

import t from 'tap'
import { Simulation } from '../../../../../sim/index.ts'
import { findingsOf } from '../../../../../src/node/diagnostics/findings.ts'
import type { Lyre } from '../../../../../src/node/lyre.ts'
import type { LyreOptions } from '../../../../../src/node/options/options.ts'
import { drawNetworkKey } from '../../../../../src/node/security/network-key.ts'
import { testCiphers } from '../../../../support/ciphers.ts'

const KEY = drawNetworkKey(testCiphers)

/** Starts two nodes on the machine `pi`, and returns one of them. */
async function startPi(simulation: Simulation, options: LyreOptions = {}): Promise<Lyre> {
  const { gossipBind: _, ...others } = options
  const ada = simulation.createLyre(options, { machine: 'pi' })
  await ada.start()
  await simulation.createLyre(others, { machine: 'pi' }).start()
  await simulation.run(5_000)
  return ada
}

/** The findings that are not `ok`. */
function complaintsOf(lyre: Lyre): string[] {
  return findingsOf(lyre.diagnostics())
    .filter(({ severity }) => severity !== 'ok')
    .map(({ severity, code }) => `${severity} ${code}`)
}

t.test('a peer on the same machine does not hide that no other machine is heard', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  const ada = await startPi(simulation, { mdns: true })
  t.strictSame(complaintsOf(ada), [
    'warning only-own-beacons',
    'note only-local-peers',
    'note mdns-alone',
  ])
  t.match(
    findingsOf(ada.diagnostics())[0]?.seen,
    /^this node receives only beacons of its own mach/,
  )
  await simulation.createLyre({ mdns: true }).start()
  await simulation.run(5_000)
  t.strictSame(complaintsOf(ada), [], 'until another machine is there')
})

t.test('a peer on the same machine does not hide that the others fell silent', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  const bob = simulation.createLyre()
  await bob.start()
  const ada = await startPi(simulation)
  simulation.crash(bob)
  await simulation.run(120_000)
  t.strictSame(complaintsOf(ada), ['warning fell-silent', 'note only-local-peers'])
})

t.test('a node at an access point that isolates its clients names that cause', async (t) => {
  await using simulation = new Simulation({ seed: 1, wifi: { isolation: true } })
  await simulation.createLyre().start()
  const ada = await startPi(simulation)
  t.match(findingsOf(ada.diagnostics())[0], {
    code: 'only-own-beacons',
    why: /access point isolates its clients/,
    remedy: /if ping .* fails, switch off AP isolation, or .*networks\.md#isolated-clients/,
  })
})

t.test('a hub that only its own machine uses is alone', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  const hub = { gossipBind: 'tcp://*:5671', gossipConnect: 'tcp://127.0.0.1:5671' }
  const ada = await startPi(simulation, { beacon: false, ...hub })
  t.strictSame(complaintsOf(ada), [
    'warning hub-alone',
    'note only-local-peers',
    'note beacons-off',
  ])
})

t.test('other machines with another key are a warning, and no problem of the node', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  await simulation.createLyre({ networkKey: KEY, lonelyAfterMs: 0 }).start()
  const ada = await startPi(simulation)
  t.strictSame(complaintsOf(ada), ['warning curve-neighbours', 'note only-local-peers'])
  await simulation.run(60_000)
  t.notMatch(
    ada
      .problems()
      .map(({ code }) => code)
      .join(),
    /curve-neighbours|nobody-heard/,
  )
})

t.test('a program of the same machine with another key is no sign of a network', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  await simulation.createLyre({ networkKey: KEY, lonelyAfterMs: 0 }, { machine: 'pi' }).start()
  t.strictSame(complaintsOf(await startPi(simulation)), [
    'warning only-own-beacons',
    'note only-local-peers',
    'note curve-neighbours',
  ])
})

t.test('two nodes on one machine have no problems and emit no warnings', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  const ada = await startPi(simulation)
  const warnings: string[] = []
  ada.on('warning', ({ code }) => warnings.push(code))
  await simulation.run(120_000)
  t.strictSame([...ada.problems(), ...warnings], [])
})

t.test('on loopback, a peer on the same machine is all that a node can have', async (t) => {
  await using simulation = new Simulation({ seed: 1 })
  t.strictSame(complaintsOf(await startPi(simulation, { interface: '127.0.0.1' })), [
    'note interface-skipped',
  ])
})
