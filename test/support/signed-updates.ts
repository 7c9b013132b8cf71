/**
 * Publishers and machines that update `/opt`, in a simulated network with a key for each device.
 */

import { Simulation } from '../../sim/index.ts'
import { devices } from '../../src/libraries/devices/index.ts'
import { deploy, deployBack, publish, updates } from '../../src/libraries/files/index.ts'
import { simulatedDevices } from './devices.ts'

/** The name of the offer. */
export const APP = 'shop/app'

/**
 * `builder` and `thief` may share and update, `reader` may only share, and `pi1` and `pi2` may do
 * neither.
 */
export async function createSignedFleet({ seed = 1, enforce = true } = {}) {
  const simulation = new Simulation({ seed })
  const network = await simulatedDevices(simulation, { enforce })
  network.allow('builder', 'update', APP)
  network.allow('builder', 'share', APP)
  network.allow('reader', 'share')
  for (const name of ['builder', 'thief']) network.admit(name, { roles: ['builder'] })
  network.admit('reader', { roles: ['reader'] })
  for (const name of ['pi1', 'pi2']) network.admit(name, { roles: ['pi'] })

  let count = 0
  const wait = (promise) => simulation.runUntil(promise, { timeoutMs: 300_000 })
  const folderOf = (lyre, text: string): string => {
    simulation.disk(lyre).writeFile(`/${++count}/app/main`, text)
    return `/${count}/app`
  }

  const fleet = {
    ...{ simulation, network, wait },
    /** Each trial, as `machine text`. A text with "broken" fails. */
    tried: [] as string[],
    /** Each warning, as `machine code text`. */
    warnings: [] as string[],
    async start(machine: string, options = {}) {
      const lyre = network.node(machine, options)
      lyre.on('warning', ({ code, text }) => fleet.warnings.push(`${machine} ${code} ${text}`))
      await lyre.start()
      return lyre
    },
    async follow(machine: string, options = {}, onUpdate = undefined) {
      const lyre = await fleet.start(machine, options)
      const trial = () => {
        fleet.tried.push(`${machine} ${fleet.read(machine)}`)
        if (fleet.read(machine)?.includes('broken')) throw new Error('it does not start')
      }
      updates(lyre, 'G', { to: '/opt', trial, onUpdate })
      return lyre
    },
    read(machine: string, path = '/opt/app/main'): string | undefined {
      try {
        return simulation.disk(machine).readFile(path, 'utf8')
      } catch {
        return undefined
      }
    },
    until: (machine: string, text: string) => wait(() => fleet.read(machine) === text),
    share: (lyre, text: string, name = APP) =>
      wait(publish(lyre, 'G', [folderOf(lyre, text)], { name })),
    deploy: (lyre, text: string, options = {}) =>
      deploy(lyre, 'G', folderOf(lyre, text), { name: APP, probationMs: 0, ...options }),
    back: (lyre, options = {}) => deployBack(lyre, 'G', { name: APP, probationMs: 0, ...options }),
    /** Changes the list on a node of the owner, once that has met its peers. */
    async change(laptop, edit: (list: ReturnType<typeof devices>) => Promise<unknown>) {
      await simulation.run(2_000)
      await wait(edit(devices(laptop)))
      await simulation.run(1_000)
    },
    /**
     * A member without the right `update`, which keeps all offers that it sees, and can send them
     * again.
     */
    async record() {
      const lyre = await fleet.start('reader')
      const seen = []
      lyre.join('G')
      lyre.want('lyre/files/*')
      lyre.on('value', ({ key, value }) => {
        if (value !== undefined && !key.includes('machine-')) seen.push({ key, value })
      })
      return { lyre, seen, say: (key: string, value) => lyre.set(key, value, { group: 'G' }) }
    },
  }

  return fleet
}
