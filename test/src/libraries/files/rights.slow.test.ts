/** Signed updates under power cuts, restored disks, replays and a stolen publisher. */

import t from 'tap'
import { Random } from '../../../../sim/world/random.ts'
import { fetchOnce } from '../../../support/fetching.ts'
import { type Field, playInField, VISITORS } from '../../../support/field.ts'
import { chooseSeeds } from '../../../support/seeds.ts'
import { APP, createSignedFleet } from '../../../support/signed-updates.ts'

const STEPS = 14

function addFaults({ simulation, network }, field: Field): void {
  field.begin(simulation, {
    machines: ['laptop', 'builder', 'pi1', 'pi2'],
    stormMs: 40_000,
    // A deploy waits for the report of each machine.
    mayStayApart: (pair) => pair.filter((name) => name.startsWith('pi')).length !== 1,
    visitor: (name) => ({ name, networkKey: network.keyPathOf(name) }),
    visit: (lyre) =>
      fetchOnce(lyre, 'G').catch((error) => {
        if (!/is refused: thief .* revoked/.test(error.message)) throw error
        return false
      }),
  })
}

function admitVisitors(network): void {
  network.allow('key-only', 'join', '')
  network.giveKey('old')
  for (const name of VISITORS) network.admit(name)
}

/** @returns what went wrong. */
async function play(seed: number, field: Field): Promise<string[]> {
  const fleet = await createSignedFleet({ seed })
  const { simulation, network } = fleet
  const random = new Random(seed)
  const wrong: string[] = []

  admitVisitors(network)
  const laptop = await fleet.start('laptop')
  const builder = await fleet.start('builder')
  const thief = await fleet.start('thief')
  const old = await fleet.start('old')
  const reader = await fleet.record()

  const follow = (machine) =>
    fleet.follow(machine.name, {}, ({ state }) => {
      const text = fleet.read(machine.name) ?? ''
      const number = Number(/^honest (\d+)/.exec(text)?.[1] ?? Number.NaN)
      const isWrong = text === 'unsigned' || text === 'not allowed' || number < machine.highest
      if (isWrong) wrong.push(`${machine.name} runs "${text}" after honest ${machine.highest}`)
      if (state === 'done' && number > machine.highest) machine.highest = number
    })

  const machines = ['pi1', 'pi2'].map((name) => ({ name, highest: 0, lyre: laptop, backups: [] }))
  for (const machine of machines) machine.lyre = await follow(machine)
  simulation.setWallClock(thief, random.pick([0, 1e15, 2 ** 52 - 2e12, 6e15]))
  for (const lyre of [old, reader.lyre]) simulation.setWallClock(lyre, 1e13)

  let count = 0
  let isBusy = false
  let isRevoked = false
  const deploy = (lyre, text: string) => fleet.deploy(lyre, text, { waitMs: 5_000 })
  const deployNext = () => deploy(random.pick([laptop, builder]), `honest ${++count}`)
  const revoke = async () => {
    if (!isRevoked) await fleet.change(laptop, (list) => list.revoke('thief'))
    isRevoked = true
  }

  const cutPower = async (restores: boolean) => {
    const machine = random.pick(machines)
    const disk = simulation.disk(machine.name)
    simulation.crash(machine.lyre)
    machine.backups.push({ snapshot: disk.snapshot(), highest: machine.highest })
    if (restores) {
      const { snapshot, highest } = random.pick(machine.backups)
      disk.restore(snapshot)
      machine.highest = highest
    }
    machine.lyre = await follow(machine)
  }

  const honest = () => {
    if (isBusy) return
    isBusy = true
    const end = () => {
      isBusy = false
    }
    deployNext().then(end, end)
  }

  const replay = () => {
    const { key, value } = random.pick(reader.seen)
    reader.say(key, value.hidden ? value : { ...value, source: true, at: 2 ** 50 })
  }

  const steps = [
    ...[honest, honest, honest, replay, replay, replay],
    ...[() => cutPower(false), () => cutPower(true), revoke],
    () => void deploy(thief, `stolen ${count}`).catch(() => {}),
    () => void deploy(thief, `stolen ${count}`).catch(() => {}),
    () => fleet.share(old, 'unsigned'),
    () => fleet.share(reader.lyre, 'not allowed', APP),
  ]

  await fleet.wait(deployNext())
  addFaults(fleet, field)
  for (let step = 0; step < STEPS; step++) {
    await random.pick(steps)()
    await simulation.run(random.pick([50, 2_100, 2_300, 6_000]))
  }

  field.calm()
  await revoke()
  await fleet.wait(() => !isBusy)
  // A publisher that was cut off from the other one sees its deploy until that peer has expired.
  await simulation.run(35_000)
  // With its replays, the reader may look like a further machine that lacks the version.
  const end = await fleet.wait(deployNext()).catch(({ message }) => message)
  if (machines.some(({ name }) => fleet.read(name) !== `honest ${count}`)) wrong.push(end)

  await simulation.stop()
  return wrong
}

t.test('no unsigned or replayed update runs, and none is blocked for good', async (t) => {
  await playInField(t, chooseSeeds(3), play)
})
