// Reports updates in the status of a node: the installed versions, and updates that fail, wait or
// have stopped halfway.

import { andMore } from '../../../../protocol/base/short-lists.ts'
import type { OfferValue } from '../../../../protocol/files/files.ts'
import { idOf, type UpdateState } from '../../../../protocol/updates/update-state.ts'
import { shortId } from '../../files/display-names.ts'
import type { Scope } from '../../kit.ts'
import type { ManualChange } from './manual-change-watcher.ts'
import type { Update } from './options.ts'

/**
 * How long an update may wait before that is reported. The delay lets a publisher finish a file or
 * come back.
 */
const WAITING_MS = 60_000
/**
 * How long a machine may have no version before that is reported. The delay lets peers with another
 * version answer.
 */
const NO_VERSION_MS = 10_000
const NAMES_MAX = 5

/** Reports the installed versions and the problems for one call of updates(). */
export class UpdatesStatus {
  readonly #scope: Scope
  /** The short id of each installed version, by the name of its install root. */
  readonly #versions = new Map<string, string>()

  constructor(scope: Scope) {
    this.#scope = scope
  }

  /**
   * Creates the status reporter for one series.
   * @param state the stored state from an earlier run.
   */
  of(rootName: string, state: UpdateState): FolderStatus {
    return new FolderStatus(this.#scope, rootName, state, (id) => {
      if (id === undefined || !/^[\da-f]+$/.test(id)) return
      this.#versions.set(rootName, shortId(id))
      this.#scope.setVersion([...this.#versions.values()].join(', '))
    })
  }
}

/** The problems of one series. */
export class FolderStatus {
  readonly #scope: Scope
  readonly #topic: string
  readonly #setVersion: (id: string | undefined) => void
  /** The text of the problem `update-unfinished`. */
  #unfinished: string | undefined

  constructor(
    scope: Scope,
    rootName: string,
    state: UpdateState,
    setVersion: (id: string | undefined) => void,
  ) {
    this.#scope = scope
    this.#topic = rootName
    this.#setVersion = setVersion
    setVersion(state.current?.id)
    this.#showStoredFailure(state)
  }

  /**
   * Reports a step of an update.
   * @param isIdle whether the machine only waits for its turn, or does not want the version.
   */
  handleUpdate(
    { state, id, name, has, error, putAside = [] }: Update,
    { stored, isIdle }: { readonly stored: UpdateState; readonly isIdle: boolean },
  ): void {
    const scope = this.#scope
    const topic = this.#topic
    const version = shortId(id)
    const text = `the update to version ${version}`
    this.#setVersion(has)
    if (state === 'full' || (state === 'waiting' && !isIdle)) {
      const why = error?.message ?? 'the disk is full: make room'
      const afterMs = state === 'full' ? 0 : WAITING_MS
      scope.note('update-waiting', `${text} waits: ${why}`, {
        subject: name,
        version,
        topic,
        afterMs,
      })
    } else scope.clear('update-waiting', topic)
    if (state === 'done' && !this.#showStoredFailure(stored)) scope.clear('update-failed', topic)
    if (state === 'failed') this.#fail({ name, id }, error?.message)
    if (putAside.length === 0) return
    const places = putAside
      .slice(0, NAMES_MAX)
      .map((one) => `${one.name} to ${one.path} (${one.reason})`)
    const more = andMore(putAside.length - NAMES_MAX, ', ')
    scope.emitWarning('update-put-aside', `${text} has put aside ${places.join(', ')}${more}`, {
      topic: topic + id,
    })
  }

  /**
   * Reports failed best-effort steps.
   * @param failures their messages. An empty list clears the problem.
   */
  handleFailedSteps(name: string, [first, ...others]: readonly string[]): void {
    const topic = this.#topic
    if (first === undefined) this.#scope.clear('update-step-failed', topic)
    else {
      const more = andMore(others.length, ', ')
      const text = `the updater ${first}${more}. Remove the cause, and deploy again`
      this.#scope.note('update-step-failed', text, { subject: name, topic })
    }
  }

  /**
   * Reports a manual change to the active version.
   * @param change undefined clears the problem.
   */
  handleManualChange({ name, current }: UpdateState, change: ManualChange | undefined): void {
    const topic = this.#topic
    if (change === undefined) this.#scope.clear('update-replaced', topic)
    else {
      const advice = change.isWhole
        ? 'Deploy again'
        : 'Deploy the change, or remove the file and deploy again'
      const text = `version ${shortId(current?.id ?? '')} was ${change.isWhole ? 'replaced' : 'changed'} by hand: ${change.text}. ${advice}`
      this.#scope.note('update-replaced', text, { subject: name, topic })
    }
  }

  /**
   * Reports two offered versions of which neither replaces the other.
   * @param conflict undefined clears the problem.
   */
  handleConflict(
    conflict: { readonly name: string; readonly ids: readonly string[] } | undefined,
  ): void {
    if (conflict === undefined) {
      this.#scope.clear('update-conflict', this.#topic)
      return
    }
    const text = `neither version ${conflict.ids.map(shortId).join(' nor ')} replaces the other, so no machine switches: deploy the right one again`
    this.#scope.note('update-conflict', text, { subject: conflict.name, topic: this.#topic })
  }

  /**
   * Reports that this machine has no version.
   * @param stopped the stopped release that it may not take. Undefined clears the problem.
   */
  handleNoVersion(stopped: OfferValue | undefined): void {
    const topic = `${this.#topic} void`
    if (stopped === undefined) this.#scope.clear('update-waiting', topic)
    else {
      const text = `this machine has no version, because the rollout of ${shortId(stopped.id)} has stopped: deploy again`
      this.#scope.note('update-waiting', text, {
        subject: stopped.name,
        version: shortId(stopped.id),
        topic,
        afterMs: NO_VERSION_MS,
      })
    }
  }

  /**
   * Reports a problem if this machine runs a release whose rollout has stopped or was abandoned.
   */
  handleRelease({ name, current }: UpdateState, hasPublisher: boolean): void {
    const { stage, reason = 'its deploy has ended before the last stage' } = current?.release ?? {}
    const isUnfinished = stage === 'stopped' || (stage === 'staged' && !hasPublisher)
    const text = isUnfinished
      ? `version ${shortId(current?.id ?? '')} runs here, but does not reach other machines, because ${reason}. Deploy again, or roll back with lyre deploy --back`
      : undefined
    if (text === this.#unfinished) return
    this.#unfinished = text
    const options = {
      subject: name,
      topic: this.#topic,
      afterMs: stage === 'stopped' ? 0 : WAITING_MS,
    }
    if (text === undefined) this.#scope.clear('update-unfinished', this.#topic)
    else this.#scope.note('update-unfinished', text, options)
  }

  /**
   * @param isUnauthorized whether the current version lacks the signature of a device that may
   *   update.
   */
  handleSigner({ name, current }: UpdateState, isUnauthorized: boolean): void {
    const topic = `${this.#topic} signer`
    if (
      !isUnauthorized ||
      current === undefined ||
      current.isLocal ||
      idOf(current) === undefined
    ) {
      this.#scope.clear('update-unfinished', topic)
      return
    }
    const why = current.signed ? 'its signer has lost the right update' : 'no device has signed it'
    const text = `version ${shortId(current.id)} runs here, but does not reach other machines, because ${why}. Publish ${name} again`
    this.#scope.note('update-unfinished', text, { subject: name, topic })
  }

  /**
   * Reports the last stored failure, unless it is older than the current version.
   * @returns whether it was reported.
   */
  #showStoredFailure({ name, current, failed }: UpdateState): boolean {
    const last = failed.at(-1)
    if (last === undefined || last.at < (current?.at ?? 0)) return false
    this.#fail({ name, id: last.id }, last.reason)
    return true
  }

  #fail({ name, id }: Pick<Update, 'name' | 'id'>, reason: string | undefined): void {
    const version = shortId(id)
    const text = `the update to version ${version} has failed: ${reason}`
    this.#scope.note('update-failed', text, { subject: name, version, topic: this.#topic })
  }
}
