// Moves state folders out of /var/lib/private, where systemd keeps them for a DynamicUser.
//
// systemd would move them itself, but after a power cut in the middle it would begin with an empty
// folder. Here the former units stay in charge until all is moved, and those move a folder back.

import { lstatSync, type Stats } from 'node:fs'
import { STATES } from '../../project/machine-paths.ts'
import type { Machine } from './machine.ts'
import { userOf } from './program-user.ts'

export function hasPrivateState(machine: Machine, app: string): boolean {
  return statusOf(machine, `${STATES}/private/${app}`) !== undefined
}

/** Call it while the programs are stopped, and before their units are replaced. */
export async function movePrivateState(machine: Machine, app: string): Promise<void> {
  await move(machine, app)

  // systemd gives a folder of root to the user, with its content. It would leave one of `nobody`.
  const path = machine.at(`${STATES}/${app}`)
  const chown = ['-exec', 'chown', `root:${userOf(app)}`, '{}', '+']
  await machine.run('find', path, '-maxdepth', '1', '-type', 'd', ...chown)
  // Other users could not enter /var/lib/private, so they stay out.
  await machine.run('chmod', 'o=', path)
}

/** Replaces nothing except systemd's links. */
async function move(machine: Machine, name: string): Promise<void> {
  const from = `${STATES}/private/${name}`
  const to = `${STATES}/${name}`
  if ((await machine.targetOf(to))?.endsWith(`private/${name}`)) await machine.remove(to)

  const existing = statusOf(machine, to)
  if (existing === undefined) return await machine.move(from, to)
  if (!existing.isDirectory() || !statusOf(machine, from)?.isDirectory()) return

  for (const entry of machine.list(from)) await move(machine, `${name}/${entry}`)
  if (machine.list(from).length === 0) await machine.remove(from)
}

function statusOf(machine: Machine, path: string): Stats | undefined {
  return lstatSync(machine.at(path), { throwIfNoEntry: false })
}
