/** The state and the keys of a node survive a power cut before each call of the disk. */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { createFileSystem } from '../../../../sim/world/disk/file-system.ts'
import { createStorage } from '../../../../src/host/disk/storage.ts'
import { readKeyFile, writeKeyFile } from '../../../../src/node/security/key-file.ts'
import { drawNetworkKey, succeed } from '../../../../src/node/security/network-key.ts'
import { StateFolder } from '../../../../src/node/state/state-folder.ts'
import { testCiphers } from '../../../support/ciphers.ts'

/** A process on the machine `pi`, which loses power before the call with this number. */
function boot(simulation, cutAt = 0) {
  const created = []
  const end = simulation.observe({ fault: ({ fault }) => created.push(fault.node) })
  const host = simulation.createHost({ machine: 'pi' })
  end()
  const [{ process }] = created
  const fs = createFileSystem(process)
  let count = 0
  const call = (...args) => {
    if (++count === cutAt) simulation.cutPower('pi')
    return fs.call(...args)
  }
  const isOn = () => process.state === 'running'
  return { ...host, storage: createStorage({ ...fs, call }), isOn }
}

/**
 * Calls `run` with each number of a call and several seeds, until it says that the power stayed on.
 */
async function atEachCall(seedCount, run) {
  for (let cutAt = 1, wasCut = true; wasCut; cutAt++) {
    for (let seed = 1; seed <= seedCount; seed++) {
      wasCut = await run(new Simulation({ seed: 1_000 * seed + cutAt }), cutAt)
    }
  }
}

/** Runs what fails once the power is gone. */
function untilCut(host, act) {
  try {
    act()
  } catch (error) {
    if (host.isOn()) throw error
  }
}

t.test('a node keeps its identity, counts on, and gets its folder again', async (t) => {
  const faults = []
  await atEachCall(4, (simulation, cutAt) => {
    let known = { id: undefined, incarnation: 0 }
    let wasCut = false
    // The second start finds the lock of the first, and the third is left alone.
    for (const [index, at] of [cutAt, cutAt, 0].entries()) {
      const host = boot(simulation, at)
      untilCut(host, () => {
        const id = String(index).repeat(32)
        const state = new StateFolder(host.storage, {
          path: '/var/lib/node',
          remember: false,
          fresh: { id, uuid: id },
        })
        state.prepare()
        if (!host.isOn()) return

        const { identity } = state.diagnostics()
        const isKept =
          state.id === (known.id ?? state.id) && identity.incarnation > known.incarnation
        if (!isKept || identity.problems.length > 0) faults.push({ cutAt, known, identity })
        known = identity
      })

      wasCut ||= !host.isOn()
      simulation.cutPower('pi')
    }
    return wasCut
  })

  t.same(faults, [])
})

t.test('a turn to clear the lock that a power cut left does not hold up the start', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  for (const name of ['lyre.lock', 'lyre.lock.clear']) {
    simulation.disk('pi').writeFile(`/state/${name}`, '7 dead')
  }
  boot(simulation).storage.folder('/state').claim()()
  t.same(simulation.disk('pi').paths(), [])
})

t.test('a lock that a failing disk kept does not stop the next start', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const lyre = simulation.createLyre({ state: '/state' }, { machine: 'pi' })
  lyre.on('warning', () => {})
  for (const isReadOnly of [true, true, false, false]) {
    await lyre.start()
    simulation.disk('pi').isReadOnly = isReadOnly
    await simulation.runUntil(lyre.stop())
  }
  const folder = boot(simulation).storage.folder('/state')
  folder.claim()
  t.throws(() => folder.claim(), /is in use/)
})

t.test('a key file has the old or the new key, and the new one once it is saved', async (t) => {
  const short = drawNetworkKey(testCiphers)
  const long = succeed(testCiphers, short, 4_000_000_000_000)
  for (const [isLinked, old, next] of [
    [false, short, long],
    [true, short, long],
    [true, long, short],
  ]) {
    const faults = []
    await atEachCall(isLinked ? 24 : 4, async (simulation, cutAt) => {
      simulation.disk('pi').writeFile('/etc/key', old.format())
      const host = boot(simulation, cutAt)
      if (isLinked) await simulation.runUntil(host.disk.link('/etc/key', '/etc/second'))

      untilCut(host, () => writeKeyFile(host.storage, '/etc/key', next))
      const allowed = host.isOn() ? [next] : [old, next]
      const wasCut = !host.isOn()

      simulation.cutPower('pi')
      try {
        const found = readKeyFile(boot(simulation), '/etc/key').format()
        if (!allowed.some((key) => key.format() === found)) faults.push(`${cutAt}: another key`)
      } catch (error) {
        faults.push(`${cutAt}: ${error.message}`)
      }
      return wasCut
    })

    t.same(
      faults,
      [],
      `${old.format().length} to ${next.format().length} bytes, linked: ${isLinked}`,
    )
  }
})
