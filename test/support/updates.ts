/** A publisher and a machine that updates `/opt`, in a sealed simulated network. */

import { Simulation } from '../../sim/index.ts'
import { publish, updates } from '../../src/libraries/files/index.ts'

/** The trial fails if `app/main` has the word "broken". */
export async function createFleet({ seed = 1, ...options } = {}) {
  const simulation = new Simulation({ seed })
  const networkKey = await simulation.createNetworkKey()
  const ada = simulation.createLyre({ name: 'ada', networkKey })
  const bob = simulation.createLyre({ name: 'bob', networkKey }, { machine: 'shelf' })
  const disk = simulation.disk(bob)
  const shares = new Map()
  let count = 0

  const fleet = {
    ...{ simulation, networkKey, ada, bob, disk },
    /** The text of `app/main` at each trial. */
    tried: [],
    steps: [],
    updates: undefined,
    /** The text of a file below /opt, if there is one. */
    read(name) {
      try {
        return disk.readFile(`/opt/${name}`, 'utf8')
      } catch {
        return undefined
      }
    },
    list: (folder) => simulation.runUntil(fleet.bob.disk.readdir(folder)),
    /** The names of the folders of all versions. */
    async versions() {
      const [home] = await fleet.list('/opt')
      const names = await fleet.list(`/opt/${home}`)
      const trees = names.filter((name) => /^([\da-f]+|found)(\.\d+)?$/.test(name))
      const looks = trees.map((name) => fleet.bob.disk.lstat(`/opt/${home}/${name}`))
      const stats = await simulation.runUntil(Promise.all(looks))
      return trees.filter((_, index) => stats[index].isDirectory())
    },
    async start(more = {}) {
      fleet.updates = updates(fleet.bob, 'G', {
        to: '/opt',
        trial({ isReturn }) {
          fleet.tried.push(`${isReturn ? 'back to ' : ''}${fleet.read('app/main')}`)
          if (fleet.read('app/main')?.includes('broken')) throw new Error('it does not start')
        },
        onUpdate: (update) => fleet.steps.push(update),
        ...options,
        ...more,
      })
      await fleet.bob.start()
    },
    /** Cuts the power of the machine, and starts it again. */
    async restart(more = {}) {
      simulation.crash(fleet.bob)
      fleet.bob = simulation.restart(fleet.bob)
      await fleet.start(more)
    },
    /**
     * Offers these texts as the next version, or the folder of an earlier call again.
     * @returns that folder.
     */
    async offer(files, publisher = ada) {
      const folder = typeof files === 'string' ? files : `/${++count}`
      for (const [name, text] of typeof files === 'string' ? [] : Object.entries(files)) {
        simulation.disk(publisher).writeFile(`${folder}/${name}`, text as string)
      }

      const names = await simulation.runUntil(publisher.disk.readdir(folder))
      const paths = names.map((name) => `${folder}/${name}`)
      const former = shares.get(publisher)
      shares.set(
        publisher,
        await simulation.runUntil(publish(publisher, 'G', paths, { name: 'app' })),
      )
      former?.close()
      return folder
    },
    /** Waits for the next step with one of these states. */
    async next(...states) {
      const from = fleet.steps.length
      const find = () => fleet.steps.slice(from).find(({ state }) => states.includes(state))
      await simulation.runUntil(() => find() !== undefined, { timeoutMs: 120_000 })
      return find()
    },
    /** @returns the last step of the update to these texts. */
    async update(files) {
      await fleet.offer(files)
      return await fleet.next('done', 'failed')
    },
  }

  await ada.start()
  return fleet
}
