/**
 * An installer on a simulated machine, which gets its versions from the test in place of an
 * updater.
 */

import { createHash } from 'node:crypto'
import { Simulation } from '../../sim/index.ts'
import { createStore } from '../../src/libraries/files/file-store.ts'
import { filesOf } from '../../src/libraries/files/hub.ts'
import { offers, publish } from '../../src/libraries/files/index.ts'
import { internalsOfOffer, Offer } from '../../src/libraries/files/offer.ts'
import { pause, Scope } from '../../src/libraries/kit.ts'
import { VersionInstaller } from '../../src/libraries/updates/machine/installer.ts'
import { versionSourceOf } from '../../src/libraries/updates/machine/version-source.ts'
import { VersionStore } from '../../src/libraries/updates/machine/version-store.ts'

export const hash = (bytes) => new Uint8Array(createHash('sha256').update(bytes).digest())

/**
 * The offer of a publisher that knows the current version. With `data`, a list or
 * `{ data, notData }`, it is a new deploy.
 */
function laterThan({ current }, value, data) {
  const at = Math.max(value.at, (current?.at ?? 0) + 1)
  const mark = at.toString(16).padStart(16, '0')
  const paths = Array.isArray(data) ? { data } : data
  return { ...value, at, release: data && { mark, ...paths, probationMs: 10_000, stage: 'open' } }
}

function contextOf({ options, steps }, scope) {
  const { signal, lyre } = scope
  return {
    ...{ options, signal, trials: { options, scope } },
    pause: (ms) => pause(lyre.clock, ms, signal),
    report: (state, error, putAside = []) => steps.push({ state, error, putAside }),
  }
}

/** The trial fails if `app/main` has the word "broken". */
export async function createMachine({ seed = 1, home = '.lyre-0123abcd', ...options } = {}) {
  const simulation = new Simulation({ seed })
  const ada = simulation.createLyre({ name: 'ada' })
  let lyre = simulation.createLyre({ name: 'bob' }, { machine: 'shelf' })
  const disk = simulation.disk(lyre)
  const run = (promise) => simulation.runUntil(promise, { timeoutMs: 300_000 })
  let store: ReturnType<typeof createStore>
  let share: Awaited<ReturnType<typeof publish>>
  let installer: VersionInstaller
  let scope: Scope
  let count = 0
  const seen = new Map()

  const machine = {
    ...{ simulation, ada, disk, run, home: `/opt/${home}` },
    steps: [],
    versions: undefined,
    options: { to: '/opt', trial: () => !machine.read('app/main').includes('broken'), ...options },
    get calls() {
      return lyre.disk
    },
    get state() {
      return installer.state
    },
    /** The text of a file, if there is one. A relative path begins at /opt. */
    read(path) {
      try {
        return disk.readFile(path.startsWith('/') ? path : `/opt/${path}`, 'utf8')
      } catch {
        return undefined
      }
    },
    write(...names) {
      for (const name of names) disk.writeFile(`/opt/${name}`, name)
    },
    list: (name) => run(lyre.disk.readdir(`/opt/${name}`)),
    resolve: (name) => run(lyre.disk.realpath(`/opt/${name}`)),
    async open() {
      offers(lyre, 'G', (offer) => void seen.set(offer.id, offer))
      await lyre.start()

      store = createStore(lyre.disk, hash)
      machine.versions = new VersionStore({ store, storage: undefined }, '/opt', home)
      scope = Scope.overRestarts(lyre)
      const state = { key: '', name: 'app', from: 'ada', failed: [] }
      installer = new VersionInstaller(contextOf(machine, scope), machine.versions, state)
      await run(installer.open())
    },
    amend: (change) => run(installer.amend(change)),
    /** Cuts the power. Call resume() next. */
    crash() {
      simulation.crash(lyre)
      lyre = simulation.restart(lyre)
    },
    async resume() {
      await machine.open()
      const { pending } = installer.state
      if (pending !== undefined) await run(installer.resume(pending))
    },
    /**
     * Publishes these texts.
     * @returns the key and the value of the offer.
     */
    async publish(files) {
      const folder = `/${++count}`
      for (const [name, text] of Object.entries(files)) {
        simulation.disk(ada).writeFile(`${folder}/app/${name}`, text as string)
      }
      const former = share
      share = await run(publish(ada, 'G', [`${folder}/app`], { allowSecrets: true }))
      former?.close()
      await run(() => seen.has(share.id))
      const { key, version } = internalsOfOffer(seen.get(share.id))
      return { key, value: version }
    },
    /** Begins to install an offer. With `data`, it is a release. */
    begin({ key, value: said }, data = undefined, confirm = () => {}) {
      const value = laterThan(installer.state, said, data)
      const offer = new Offer(store, filesOf(lyre), { key, value })
      return installer.replace(versionSourceOf(offer, scope, machine.options), confirm)
    },
    /** @returns the last step. */
    async install(offer, data = undefined) {
      await run(machine.begin(offer, data))
      return machine.steps.at(-1)
    },
    update: async (files, data = undefined) => machine.install(await machine.publish(files), data),
    /** The texts that a step has put aside, by their names. */
    asideOf: ({ putAside }) =>
      Object.fromEntries(putAside.map(({ name, path }) => [name, machine.read(path)])),
  }

  await ada.start()
  return machine
}
