// Reads the heartbeats that the nodes of a program write (src/host/system/heartbeat.ts).

import { closeSync, constants, openSync, readSync, renameSync } from 'node:fs'
import { APPS } from '../../project/machine-paths.ts'
import { FIRST_COMMAND_FILE, type FirstCommand, HEARTBEAT_VARIABLE } from './first-command.ts'
import type { Machine } from './machine.ts'
import { startOf } from './processes.ts'

const ENDED = 'heartbeat.ended'
const FILE_BYTES_MAX = 4_096
/** A string in the code of every release of Lyre, which also survives a bundler. */
const LYRE_TRACE = 'lyre-visitor'

/** The last heartbeat of a node. Instants are milliseconds since the boot. */
export interface Heartbeat {
  readonly name: string
  readonly startedAt: number
  readonly at: number
}

/** The nodes of one run of a program. */
export interface Heartbeats {
  readonly nodes: readonly Heartbeat[]
  readonly hasEndedNode: boolean
  /** Whether a program behind `lyre pipe` has sent no command yet. Its node counts from then. */
  readonly isSilent?: boolean
}

/** The unit's `RuntimeDirectory`. It is in memory, and systemd empties it at each start. */
export function heartbeatFolderOf(unit: string): string {
  return `/run/lyre-${unit.replace(/\.service$/, '')}`
}

export function readHeartbeats(machine: Machine, unit: string): Heartbeats {
  const folder = heartbeatFolderOf(unit)
  const first = readFirstCommand(machine.at(folder))
  const nodes = machine
    .list(folder)
    .filter((file) => file.endsWith('.heartbeat'))
    .flatMap((file) => {
      const node = readLiveNode(machine, machine.at(folder), file)
      if (node === undefined || file !== `${first?.uuid}.heartbeat`) return node ?? []
      return first?.at === undefined ? [] : { ...node, startedAt: first.at }
    })
  const isSilent = first !== undefined && nodes.length === 0
  return {
    nodes,
    hasEndedNode: machine.list(folder).includes(ENDED),
    ...(isSilent && { isSilent }),
  }
}

function readFirstCommand(folder: string): FirstCommand | undefined {
  try {
    const { uuid, at } = JSON.parse(readUntrusted(`${folder}/${FIRST_COMMAND_FILE}`))
    return { uuid: String(uuid), ...(Number.isFinite(at) && { at }) }
  } catch {
    return undefined
  }
}

/**
 * Whether the application has a Lyre that writes no heartbeats. Only its code can tell, because a
 * program may hang before it loads Lyre.
 */
export async function hasEarlierLyre(machine: Machine, app: string): Promise<boolean> {
  const flags = ['-rqsF', '--include=*.js', '--include=*.[cm]js']
  const has = async (text: string): Promise<boolean> =>
    (await machine.attempt('grep', ...flags, text, machine.at(`${APPS}/${app}/`))).isOk
  return !(await has(HEARTBEAT_VARIABLE)) && (await has(LYRE_TRACE))
}

/** Also retires the file of a node that has ended without a stop, so that none pile up. */
function readLiveNode(machine: Machine, folder: string, file: string): Heartbeat | undefined {
  try {
    const { name, thread, startedAt, at } = JSON.parse(readUntrusted(`${folder}/${file}`))
    if (typeof name !== 'string' || ![thread, startedAt, at].every(Number.isFinite))
      return undefined
    if (startOf(machine, thread) !== undefined) return { name, startedAt, at }
    renameSync(`${folder}/${file}`, `${folder}/${ENDED}`)
  } catch {
    // The node has just stopped, or the file is not from Lyre.
  }
  return undefined
}

/** The folder belongs to the program, so root follows no link there, and waits for no pipe. */
export function readUntrusted(path: string): string {
  const file = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  try {
    const buffer = Buffer.alloc(FILE_BYTES_MAX)
    return buffer.toString('utf8', 0, readSync(file, buffer))
  } finally {
    closeSync(file)
  }
}
