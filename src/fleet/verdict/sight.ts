// The two sides that assess() compares.

import type { Peer } from '../../index.ts'
import type { DeviceListing } from '../../libraries/devices/index.ts'
import type { Installation } from '../../libraries/files/index.ts'
import type { Project } from '../../project/model.ts'
import type { MachineSecret } from '../plan/wanted.ts'
import type { Survey } from '../survey/node-summary.ts'
import type { Scope } from './scope.ts'

/**
 * What is wanted. Without a project or installed machines, that is only a network without faults.
 */
export interface Expected {
  readonly project?: Project | undefined
  /** The machines that this command has changed over ssh. Undefined if it treats all alike. */
  readonly installed?: readonly Installed[] | undefined
  /** Default: everything. */
  readonly scope?: Scope | undefined
}

/** A machine that has just been installed. */
export interface Installed {
  readonly name: string
  readonly addresses: readonly string[]
  /** Whether no program ran there before. */
  readonly isFirst: boolean
  /** Whether it takes the place of a machine that has run, so that its peers exist already. */
  readonly isReplacement: boolean
  /** How many of its programs are known to start a node. */
  readonly programCount: number
  /** What may hide those nodes. */
  readonly causes: readonly string[]
}

/** All that one look at the network has seen. */
export interface Sight {
  readonly survey: Survey
  readonly peers: readonly Peer[]
  readonly installations: readonly Installation[]
  readonly listing: DeviceListing | undefined
  /** Whether another command deploys to the group. */
  readonly isRollingOut: boolean
  readonly secrets: OpenSecrets
}

/** The secrets for which a machine may lack the value of this computer. */
export interface OpenSecrets {
  /** The value has changed here since the machine got it, or kept its own. */
  readonly changed: readonly MachineSecret[]
  /** Nothing shows which of the two values is meant, or that they are equal. */
  readonly unconfirmed: readonly MachineSecret[]
}
