// Checks the options of a program, and creates one of its copies.

import { checkType } from '../../src/base/argument-checks.ts'
import { UsageError } from '../../src/errors.ts'
import type { SparedFault } from '../runs/faults/scheduled-fault.ts'
import type { Sandbox } from '../world/disk/sandbox.ts'
import { SPARED_FAULTS } from './fault-exemptions.ts'
import type { InstalledApp } from './files/installed-app.ts'
import { checkRestartOn, replacedOf } from './files/options.ts'
import { FileCopy } from './files/program-file-instance.ts'
import type { ProgramFileOptions } from './files/types.ts'
import { serversOf } from './http/simulated-fetch.ts'
import { type CopySettings, ProgramInstance, type SharedByCopies } from './program-instance.ts'

/** One instance of a program, whether the program is a function or a file. */
export type AnyCopy = ProgramInstance | FileCopy

export interface CopyRequest extends Pick<CopySettings, 'program' | 'name' | 'machine' | 'index'> {
  /** A function, or the real path of a file. */
  readonly main: CopySettings['main'] | string
  readonly options: ProgramFileOptions
  /** Only the programs of a project have it. */
  readonly app?: InstalledApp
  /** Only the programs of a project have it. */
  readonly sandbox?: Sandbox
}

/** @throws UsageError if an option is wrong. */
export function createCopy(request: CopyRequest, shared: SharedByCopies): AnyCopy {
  const { program, name, machine, index, main, options, app, sandbox } = request
  const isFile = typeof main === 'string'
  const replaced = replacedOf(options)
  checkRestartOn(options)
  const hasFirewall = checkType('firewall', options.firewall, 'boolean') === true
  const servers = serversOf(options)
  shared.addresses.add(machine, options.address ?? [])

  const spared = [...sparedOf(options)]
  if (servers === undefined) spared.push('fetch')
  if (shared.addresses.fixedAddressOf(machine) !== undefined) spared.push('move')

  const { node: given = {} } = isFile && options.node === false ? {} : options
  const node = typeof given === 'function' ? given({ name, index }) : given
  if (typeof node !== 'object' || node === null) {
    throw new UsageError(`node has to be the options of createLyre(), not ${String(node)}`)
  }
  // A program without a node needs no key, and a machine of the project has its own.
  if (options.machine === undefined)
    shared.deviceList.addCopy(machine, node, options, options.node !== false)

  const settings = { program, name, machine, index, node, spared, servers, hasFirewall }
  return isFile
    ? new FileCopy({ ...settings, file: main, replaced, options, app, sandbox }, shared)
    : new ProgramInstance({ ...settings, main }, shared)
}

function sparedOf({ spare = false }: ProgramFileOptions): readonly SparedFault[] {
  if (typeof spare === 'boolean') return spare ? SPARED_FAULTS : []
  if (Array.isArray(spare) && spare.every((word) => SPARED_FAULTS.includes(word))) return spare
  throw new UsageError(
    `spare has to be true or a list of ${SPARED_FAULTS.join(', ')}, not ${JSON.stringify(spare)}`,
  )
}
