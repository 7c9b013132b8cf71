/** A project file on the real disk, and its machines in a simulated network. */

import { mkdirSync, writeFileSync } from 'node:fs'
import { settingsFactsOf } from '../../src/fleet/plan/settings-facts.ts'
import { sha256 } from '../../src/host/system/hash.ts'
import { createStore } from '../../src/libraries/files/file-store.ts'
import { installFolder } from '../../src/libraries/updates/machine/local-version.ts'
import { announceInstallation } from '../../src/libraries/updates/machine/updates.ts'
import { settingsOf } from '../../src/project/project-settings.ts'
import { readProject } from '../../src/project/read.ts'
import { lyre } from './command.ts'
import { createSite } from './deploy.ts'
import { newFolder } from './folders.ts'
import { IS_WINDOWS } from './platform.ts'

export const POSIX = { skip: IS_WINDOWS && 'a simulated disk cannot have the paths of Windows' }
export const FAN = { programs: ['fan'] }

/** The machines `a` and `b` are installed with the program `fan`. */
export async function begin(t, options = (_name: string) => ({})) {
  const root = newFolder(t)
  const file = `${root}/lyre.jsonc`
  const programs = { fan: { run: 'fan.js' }, pump: { run: 'fan.js' } }
  const describe = (changes: object): void => {
    const usual = { name: 'app', app: 'dist', group: 'G', probation: '1s', programs }
    writeFileSync(file, JSON.stringify({ ...usual, machines: { a: FAN, b: FAN }, ...changes }))
  }
  mkdirSync(`${root}/dist`)
  writeFileSync(`${root}/dist/fan.js`, '')
  describe({})

  const site = await createSite([])
  const { simulation, networkKey } = site
  writeFileSync(`${root}/key`, networkKey.format(), { mode: 0o600 })
  const project = readProject(file)
  const installations = {}
  /** Lets the updater of a machine say how the program `fan` has fared. */
  const announce = (name: string, run: object): void => {
    installations[name].runs = [{ program: 'fan', state: 'steady', crashes: [], ...run }]
    announceInstallation(site.updates[name])
  }
  /** Starts the updater of a machine with the settings of a project. */
  const boot = (name: string, installed = readProject(file)) => {
    const machine = installed.machines.find((one) => one.name === name)
    const facts = settingsFactsOf(settingsOf(installed, machine))
    installations[name] = { name: 'app', exclude: project.exclude, runs: [], ...facts }
    return site.on(name, {
      installation: installations[name],
      ...options(name),
    })
  }
  for (const { name } of project.machines) await boot(name)

  const command = (line: string, text = 'one', savedAt = 0) => {
    const sealed = {
      get now() {
        return simulation.now
      },
      schedule: simulation.schedule.bind(simulation),
      runUntil: simulation.runUntil.bind(simulation),
      createLyre(options) {
        const node = simulation.createLyre({ ...options, networkKey })
        for (const name of ['main', '.env', 'db/log', 'a.db']) {
          simulation.disk(node).writeFile(`${project.app}/${name}`, text)
          if (savedAt) void node.disk.utimes(`${project.app}/${name}`, savedAt, savedAt)
        }
        return node
      },
    }
    return lyre([...line.split(' '), '--project', file, '--key', `${root}/key`], {
      simulation: sealed as never,
    })
  }
  const install = (name: string, text: string) => installLocally(site, name, text)
  return { site, describe, command, boot, announce, install, project }
}

/** Gives a machine that is off the files of `command()` as an install does, with the same facts. */
async function installLocally(site, name: string, text: string): Promise<void> {
  const { simulation, nodes } = site
  nodes[name] = simulation.restart(nodes[name])
  const { disk, host } = nodes[name]
  const write = (path, content) =>
    simulation.disk(nodes[name]).writeFile(`/new/app/${path}`, content)
  write('.lyre-facts.json', site.read(name, '.lyre-facts.json'))
  for (const path of ['main', 'db/log', 'a.db']) write(path, text)

  const tools = { store: createStore(disk, sha256), storage: host.storage }
  await simulation.runUntil(
    installFolder(tools, host.clock, '/new/app', { to: '/opt', group: 'G' }),
  )
  site.off(name)
}
