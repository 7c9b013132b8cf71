// What the installer reports of its machine.

import type { NativeTarget } from '../../libraries/updates/deploy/native-plan.ts'
import type { Changes } from '../../project/installed-settings.ts'
import type { AppNodes } from './other-apps.ts'

/** What the installer finds before it changes anything. */
export interface Findings {
  readonly hostName: string
  readonly addresses: readonly string[]
  /** The first digits of the id of the active version. */
  readonly activeVersion: string
  readonly node: { readonly path: string; readonly needsCopy: boolean }
  /** False in an image that is being built. */
  readonly isBooted: boolean
  /** Why the next boot would lose an installation. */
  readonly whyVolatile: string | undefined
  readonly native: NativeTarget
  readonly keys: PublicKeys
  /** The `.env` and git-ignored files that the active version has brought. */
  readonly keptFiles: readonly string[]
  /** The settings that the application has now. */
  readonly settings: Changes
  readonly units: readonly Omit<FoundUnit, 'text'>[]
  /** The links of the dashboards that run, by unit. */
  readonly links: Readonly<Record<string, string>>
  /** The names of the programs whose state folders are not empty. */
  readonly withState: readonly string[]
  /** Whether one of its programs runs. */
  readonly isRunning: boolean
  /** Whether it has replaced another SD card, and no install or deploy has passed there since. */
  readonly hasReplacementMark: boolean
  /** The name of its package in the active version and at the last installation, if known. */
  readonly packageNames: readonly string[]
  /** The package names of all installed applications, by application. */
  readonly packagesByApp: Readonly<Record<string, readonly string[]>>
  /** The nodes of all installed applications, by application. */
  readonly nodesByApp: Readonly<Record<string, AppNodes>>
}

/** The public halves of the keys of a machine. */
export interface PublicKeys {
  readonly network: string | undefined
  /** Undefined unless the machine has been admitted. */
  readonly device: string | undefined
  /**
   * The device key from an interrupted admission. The owner may already have added it to the device
   * list.
   */
  readonly offered?: string | undefined
}

/** A unit with a name that the application uses. */
export interface FoundUnit {
  readonly name: string
  /** The text of the unit file, or of its template if it has no file. */
  readonly text: string
  /**
   * `hand`: a person wrote the unit for this application. `other`: the unit belongs to another
   * program.
   */
  readonly author: 'install' | 'hand' | 'other'
}
