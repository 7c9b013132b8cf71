// People delete files by hand, and then share the same version again. So a kept folder looks at its
// files for each new publisher, which counts it as done only then. Spec: fleet.md.

import type { OfferId } from '../../../../protocol/files/files.ts'
import type { FleetStatus } from '../../../../protocol/files/fleet.ts'
import type { Scope } from '../../kit.ts'
import { fleetOf, type OwnStatuses } from '../fleet-status-publisher.ts'
import { type FilesHub, filesOf } from '../hub.ts'

export interface CheckedFolder {
  isUnchanged(key: string, id: OfferId): Promise<boolean>
  fetchAgain(key: string, id: OfferId): void
}

export class PublisherCheck {
  readonly #scope: Scope
  readonly #hub: FilesHub
  readonly #statuses: OwnStatuses
  readonly #folder: CheckedFolder
  /** The offers whose status has `checkedFor`. */
  readonly #keys = new Set<string>()

  constructor(scope: Scope, folder: CheckedFolder) {
    this.#scope = scope
    this.#hub = filesOf(scope.lyre)
    this.#statuses = fleetOf(scope.lyre)
    this.#folder = folder
    scope.own(this.#hub.watch((key) => void this.#check(key)))
    scope.own(() => this.#release())
  }

  /** The folder has just seen that it has all files of a version. */
  confirm(key: string, id: OfferId): void {
    if (this.#scope.isClosed || this.#doneStatus(key)?.id !== id) return
    const checkedFor = this.#hub.publishers(key, id).map(({ peer }) => peer.uuid)
    this.#statuses.announce(key, { state: 'done', id, checkedFor })

    this.#keys.add(key)
    for (const each of this.#keys) {
      if (this.#statuses.get(each) === undefined) this.#keys.delete(each)
    }
  }

  async #check(key: string): Promise<void> {
    const status = this.#keys.has(key) ? this.#doneStatus(key) : undefined
    if (status === undefined) return
    const { id, checkedFor = [] } = status
    if (this.#hub.publishers(key, id).every(({ peer }) => checkedFor.includes(peer.uuid))) return

    if (await this.#folder.isUnchanged(key, id).catch(() => false)) this.confirm(key, id)
    else if (!this.#scope.isClosed) this.#folder.fetchAgain(key, id)
  }

  #doneStatus(key: string): FleetStatus | undefined {
    const status = this.#statuses.get(key)
    return status?.state === 'done' ? status : undefined
  }

  /** No publisher may wait for a folder that is no longer kept. */
  #release(): void {
    for (const key of this.#keys) {
      const status = this.#doneStatus(key)
      if (status !== undefined) this.#statuses.announce(key, { state: 'done', id: status.id })
    }
  }
}
