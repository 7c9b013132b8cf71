// Tracks the status that a machine reports (its "answer") for the last release that a deploy has
// offered it.
// Spec: releases.md.

import { joinFailures } from '../../../../protocol/base/trial-failure.ts'
import type { Answer } from '../../../../protocol/files/machine-status.ts'
import type { UpdateState, Version } from '../../../../protocol/updates/update-state.ts'
import { withoutOwnSecrets } from '../../kit.ts'
import { MissedSettingsError } from './needed-settings.ts'
import type { Update } from './options.ts'

/** The reported status of one updated folder. */
export class RolloutStatus {
  /** The part of the answer that cannot be derived from the stored state. */
  #last: Answer | undefined

  /** @param state the stored state from an earlier run. */
  constructor({ pending, current }: UpdateState) {
    const mark = (pending?.version ?? current)?.release?.mark
    if (mark !== undefined) this.handleOffer(mark)
  }

  /** Call it when the publisher of a release is present. `mark` is the id of its deploy. */
  handleOffer(mark: string): void {
    if (mark !== this.#last?.mark) this.#last = { mark, state: 'waiting' }
  }

  /** Records that the program's `accept` has rejected a release. */
  refuse(mark: string, from: string): void {
    const reason = `it accepts no offer of ${from}: see --from of its lyre fetch, and --name here`
    this.#last = { mark, state: 'refused', reason }
  }

  /**
   * Records a step of the update to a release.
   * @param isIdle whether the machine is not working on it.
   */
  handleUpdate(
    mark: string,
    { state, error, putAside = [] }: Pick<Update, 'state' | 'error' | 'putAside'>,
    isIdle: boolean,
  ): void {
    if (mark !== this.#last?.mark) return
    if (error instanceof MissedSettingsError) {
      this.#last = { mark, state: 'refused', reason: error.message }
      return
    }

    const names = putAside.map(({ name }) => name)
    this.#last = {
      mark,
      state: state === 'failed' ? state : isIdle ? 'waiting' : 'fetching',
      reason: state === 'full' ? 'its disk is full' : error && withoutOwnSecrets(error.message),
      aside:
        names.length > 0
          ? { names, count: names.length, reason: putAside[0]?.reason ?? '' }
          : undefined,
    }
  }

  /** Derives the answer from the stored state. */
  answerIn({ current, pending, failed }: UpdateState): Answer | undefined {
    const last = this.#last
    if (last === undefined) return undefined
    const isIt = (version: Version | undefined): boolean => version?.release?.mark === last.mark
    const failure = failed.find(isIt)
    if (last.state === 'failed' && failure === undefined && pending !== undefined) return last
    if (isIt(pending?.version)) {
      return { ...last, state: 'trying', ...(failure && joinFailures(failure, '; going back')) }
    }
    if (failure !== undefined) return { ...last, state: 'failed', ...joinFailures(failure) }
    if (!isIt(current)) return last
    return { ...last, state: 'done', reason: undefined, stage: current?.release?.stage }
  }
}
