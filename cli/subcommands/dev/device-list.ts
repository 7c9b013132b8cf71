// Gives each machine a key for development, and makes the list of devices what the file says.

import { cpSync, existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { FORMER_ROLE } from '../../../src/fleet/common/device-listing.ts'
import { createLyre, openPairing, pairWith, TimeoutError } from '../../../src/index.ts'
import { type Devices, devices, initDevices } from '../../../src/libraries/devices/index.ts'
import type { Project } from '../../../src/project/model.ts'
import {
  deviceOf,
  formatRule,
  type RoleRule,
  rulesOf,
  withdrawnRightsOf,
} from '../../../src/project/rights.ts'
import { asVisitor } from '../../../src/visitors/visitor-headers.ts'
import { DEV_OWNER, devNetworkOf } from '../../shared/dev-folder.ts'
import { devHomeOf } from './environment.ts'

const NO_WAIT = { timeoutMs: 0 }

/** Unlike a real list, this one also loses rules at once, because no old code runs here. */
export async function updateDeviceList(project: Project, signal: AbortSignal): Promise<void> {
  const network = devNetworkOf(project)
  if (!existsSync(listFolderOf(project, DEV_OWNER)))
    await initDevices({ networkKey: network.networkKey, name: DEV_OWNER, enforce: true })

  const owner = createLyre(asVisitor({ ...network, name: DEV_OWNER }))
  await owner.start({ signal })
  try {
    await updateRules(project, devices(owner))
    await updateMachines(project, devices(owner), signal)
  } finally {
    await owner.stop()
  }

  // A program may use a new right before it meets a node that has the new list.
  for (const { name } of project.machines) {
    const options = { recursive: true, force: false, filter: isNoLock }
    cpSync(listFolderOf(project, DEV_OWNER), listFolderOf(project, name), options)
  }
}

/** Otherwise the programs would miss a peer that was off when it left the file. */
export function forgetExpectedPeers(project: Project): void {
  for (const machine of project.machines) {
    for (const program of machine.programs)
      rmSync(join(devHomeOf(project, machine, program), 'lyre-expected.json'), { force: true })
  }
}

async function updateRules(project: Project, list: Devices): Promise<void> {
  const initial = (['set', 'shout', 'append'] as const)
    .filter((right) => !withdrawnRightsOf(project).includes(right))
    .map((right) => ({ role: 'everyone', right, pattern: '*' }))
  const wanted = [...initial, ...rulesOf(project)]
  const texts = new Set(wanted.map(formatRule))

  for (const { name: role, rules } of list.list().roles) {
    const surplus = rules.filter((rule) => !texts.has(formatRule({ role, ...rule } as RoleRule)))
    // A rule cannot be removed while a wider one stays, so the whole right is written again.
    for (const right of new Set(surplus.map((rule) => rule.right as RoleRule['right'])))
      await savedHere(list.disallow(role, right, '*', NO_WAIT))
  }
  for (const { role, right, pattern } of wanted)
    await savedHere(list.allow(role, right, pattern, NO_WAIT))
}

async function updateMachines(project: Project, list: Devices, signal: AbortSignal): Promise<void> {
  const listed = list.list().devices.map(({ name }) => name)
  for (const { name, roles } of list.list().devices.filter((one) => one.name !== DEV_OWNER)) {
    // A machine that has left the file keeps its roles, so that its entries in maps stay valid.
    const machine = project.machines.find((one) => one.name === name)
    const former = { nodes: [], roles: [...new Set([...roles, FORMER_ROLE])] }
    await savedHere(list.set(name, machine ? deviceOf(machine) : former, NO_WAIT))
  }

  // Pairing has its own port, because the dashboard would report its nodes as unencrypted.
  const { networkKey, ...network } = devNetworkOf(project)
  const place = { ...network, beaconPort: network.beaconPort + 1 }
  for (const machine of project.machines) {
    const saveTo = devNetworkOf(project, machine.name).networkKey
    const isListed = listed.includes(machine.name)
    if (isListed && existsSync(saveTo)) continue
    const terms = { ...deviceOf(machine), as: machine.name, replace: isListed }
    const pairing = await openPairing({ ...place, ...terms, networkKey, signal })
    try {
      const joined = pairWith(pairing.code, { ...place, from: pairing.name, saveTo, signal })
      await Promise.all([pairing.done, joined])
    } finally {
      await pairing.close()
    }
  }
}

/** A change times out if no other device has saved it. They get their copies afterwards. */
async function savedHere(change: Promise<unknown>): Promise<void> {
  try {
    await change
  } catch (error) {
    if (!(error instanceof TimeoutError)) throw error
  }
}

function listFolderOf(project: Project, device: string): string {
  return `${devNetworkOf(project, device).networkKey}.device-list`
}

function isNoLock(path: string): boolean {
  return /\.(device-list|entries|copy)$/.test(path)
}
