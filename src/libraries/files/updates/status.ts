// What the status of a node says about its updates: the versions that it has, and the updates that fail or wait.

import type { Scope } from '../../kit.ts'
import type { Update } from './options.ts'
import type { UpdateState } from './state.ts'

const ID_DIGITS = 8
/** A publisher finishes a file, or comes back, within this time. */
const WAITING_MS = 60_000

/** The updates of one folder. */
export class UpdatesStatus {
  readonly #scope: Scope
  /** By the folder of their series. */
  readonly #versions = new Map<string, string>()

  constructor(scope: Scope) {
    this.#scope = scope
  }

  /** The state that an earlier run has left. */
  handleState(home: string, { name, current, failed }: UpdateState): void {
    this.#setVersion(home, current?.id)
    const last = failed.at(-1)
    if (last !== undefined && last.at >= (current?.at ?? 0))
      this.#fail(home, { name, id: last.id }, last.reason)
  }

  handleUpdate(home: string, { state, id, name, has, error }: Update): void {
    const [scope, options] = [this.#scope, { subject: name, topic: home }]
    const text = `the update to version ${id.slice(0, ID_DIGITS)}`
    this.#setVersion(home, has)
    if (state === 'full' || state === 'waiting') {
      const why = error?.message ?? 'the disk is full: make room'
      scope.note('update-waiting', `${text} waits: ${why}`, {
        ...options,
        afterMs: state === 'full' ? 0 : WAITING_MS,
      })
    } else scope.clear('update-waiting', home)
    if (state === 'done') scope.clear('update-failed', home)
    if (state === 'failed') this.#fail(home, { name, id }, error?.message)
  }

  #fail(home: string, { name, id }: Pick<Update, 'name' | 'id'>, reason: string | undefined): void {
    const text = `the update to version ${id.slice(0, ID_DIGITS)} has failed: ${reason}`
    this.#scope.note('update-failed', text, { subject: name, topic: home })
  }

  #setVersion(home: string, id: string | undefined): void {
    if (id === undefined || !/^[\da-f]+$/.test(id)) return
    this.#versions.set(home, id.slice(0, ID_DIGITS))
    this.#scope.setVersion([...this.#versions.values()].join(', '))
  }
}
