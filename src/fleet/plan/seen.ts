// All that a look has found. A plan needs nothing else, so it does no I/O.

import type { NetworkKey } from '../../index.ts'
import type { DeviceListing, ListedDevice } from '../../libraries/devices/index.ts'
import type { VersionEntry, VersionFacts, VersionMetadata } from '../../libraries/files/index.ts'
import type { NativePlan } from '../../libraries/updates/deploy/native-plan.ts'
import type { Changes } from '../../project/installed-settings.ts'
import type { TypeScriptNeed } from '../../project/typescript-needs.ts'
import type { Findings } from './findings.ts'
import type { SecretIds } from './secret-ids.ts'
import type { FoundSecret, RunningCopy } from './secrets.ts'
import type { MachineSecret, WantedMachine } from './wanted.ts'

export interface Seen {
  readonly source: SeenSource
  readonly membership: Membership
  /** The machines that have answered, in the order in which they are wanted. */
  readonly machines: readonly SeenMachine[]
  /** The names of the programs on each machine of a project that the network shows. */
  readonly announced: ReadonlyMap<string, readonly string[]>
  readonly groups: ReadonlyMap<string, SeenGroup>
  readonly secrets: SeenSecrets
}

/** What other machines contribute to the secrets of a machine. */
export interface SeenSecrets {
  /** By name, the settings of the machines of the run, and of those that were read for a value. */
  readonly settings: ReadonlyMap<string, Changes>
  /** The copies whose values could not be read, and may differ from those of this computer. */
  readonly unread: readonly RunningCopy[]
  /** The machines that have, or were left with, another value than this computer. */
  readonly stale: readonly MachineSecret[]
  readonly ids: SecretIds
}

/** The application on this computer. */
export interface SeenSource {
  readonly packageName: string | undefined
  /** Its main file, if it has one. */
  readonly main: readonly string[]
  readonly secrets: ReadonlyMap<string, FoundSecret>
}

/** The network key and the list of devices, as this computer knows them. */
export interface Membership {
  /** Undefined also if this run is about to create it, together with a list. */
  readonly key: NetworkKey | undefined
  /** Undefined in a network with one shared key. */
  readonly devices: readonly ListedDevice[] | undefined
  readonly revoked: DeviceListing['revoked']
  /** Undefined unless a list exists already. */
  readonly listing?: DeviceListing | undefined
  readonly isOwner?: boolean
}

export interface SeenMachine {
  readonly machine: WantedMachine
  readonly findings: Findings
  /** The machine from which its SD card is copied. The findings are then those of a blank card. */
  readonly copyOf?: string | undefined
  /** The patterns of the paths that belong to the machine, or why they would harm it. */
  readonly paths:
    | { readonly exclude: readonly string[]; readonly warnings: readonly string[] }
    | Error
  /** The code that it would get, or why there is none. Undefined if this run sends no code. */
  readonly version: SeenVersion | Error | undefined
  /** The files of programs that its active version lacks. */
  readonly missingFiles: readonly string[]
  /** The files of the maps of each program that it gives up. */
  readonly mapFiles: ReadonlyMap<string, readonly string[]>
}

export interface SeenVersion {
  readonly native: NativePlan
  readonly facts: VersionFacts
  readonly entries: readonly VersionEntry[]
  /** The files that import a Lyre which the machine would lack. */
  readonly filesWithoutLyre: readonly string[]
  /** What the text of each file that a program may run gives away. */
  readonly texts: ReadonlyMap<string, ProgramText>
  readonly warnings: readonly string[]
}

export interface ProgramText {
  readonly startsNode: boolean
  readonly isOnLoopback: boolean
  readonly typeScript: TypeScriptNeed | undefined
}

/** The group in which a machine gets its updates. */
export interface SeenGroup {
  /** The deploys that peers offer. They are older than an installation that happens now. */
  readonly deploys: readonly VersionMetadata[]
  /** The names of the peers that offer one. */
  readonly holders: readonly string[]
  readonly members: readonly string[]
  /** Says who has not answered. */
  readonly doubt: string | undefined
}
