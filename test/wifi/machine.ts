/** The emulated machine with the radios, and logins by ssh on it and on its stations. */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t, { type Test } from 'tap'
import { type Ended, runProgram, succeed } from '../package/project.ts'
import { type Child, startProgram } from '../support/child.ts'
import { newFolder } from '../support/folders.ts'
import { createLan } from '../systemd/lan.ts'
import { Pi } from '../systemd/pi.ts'

/** The longest wait for an event. An emulated processor needs many seconds to start a node. */
export const WAIT_MS = 180_000

const lan = createLan(t, newFolder(t))
const config = join(lan.folder, 'logins')

class Login {
  readonly name: string

  constructor(name: string) {
    this.name = name
  }

  run(command: string): Promise<Ended> {
    return runProgram(lan.folder, 'ssh', ['-n', '-F', config, this.name, command])
  }

  /** Throws if the command fails. */
  output(command: string): Promise<string> {
    return succeed(lan.folder, 'ssh', ['-n', '-F', config, this.name, command])
  }

  start(owner: Pick<Test, 'teardown'>, command: string): Child {
    return startProgram(owner, 'ssh', ['-F', config, this.name, command])
  }
}

export const root = new Login('root@pi-1.local')
export const pi1 = new Login('pi-1')
export const pi2 = new Login('pi-2')
export const pi3 = new Login('pi-3')
export const stations = [pi1, pi2, pi3]

/** Afterwards, the stations have the package and one key, and look for an access point. */
export async function bootMachine(): Promise<void> {
  await new Pi(lan, 1, { coreCount: 2, memoryMb: 2_048 }).startFresh()
  const ssh = `${lan.bin}/ssh ${root.name}`
  const lines = [
    `Include ${lan.folder}/ssh_config`,
    // A new login for each command would take seconds.
    `ControlMaster auto\nControlPersist yes\nControlPath ${lan.folder}/%n`,
    `Host pi-?\nProxyCommand ${ssh} radios login %n`,
  ]
  writeFileSync(config, `${lines.join('\n')}\n`)

  const here = fileURLToPath(new URL('.', import.meta.url))
  const pack = `tar -c -C "$LYRE_INSTALLED" node_modules -C '${here}' radios program.mjs`
  await succeed(lan.folder, 'sh', ['-c', `${pack} | ${ssh} tar -x -C /home/owner`])
  await root.output('ln -s ~owner/radios ~owner/node_modules/.bin/lyre /usr/local/bin')
  await root.output('radios setup')

  await Promise.all(stations.map((station) => station.output('true')))
  // The stations share the home folder, and with it the key.
  await pi1.output('lyre secure')
}
