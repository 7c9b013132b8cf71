// The rollback of a project. Callers go first, because the newer version may have added a method.
// If it has removed one instead, they fail, and a second rollback begins with the servers.

import { listNames, sanitize } from '../../base/wording.ts'
import { type Peer, UsageError } from '../../index.ts'
import { type Rollout, RolloutError, type RolloutMachine } from '../../libraries/files/index.ts'
import type { DeployOrder } from '../../libraries/updates/deploy/deploy.ts'

/** How one rollout differs from the usual rollback. */
export type RollbackStep = Pick<DeployOrder, 'backTo' | 'waitsForRanks' | 'only' | 'onRollout'>

export interface RollbackContext {
  /** @throws RolloutError; UsageError if it cannot begin. */
  rollOut(step: RollbackStep): Promise<Rollout>
  isServer(updater: Peer): boolean
  onRollout(rollout: Rollout): void
  print(line: string): void
}

export class ProjectRollback {
  readonly #context: RollbackContext
  /** The version that each machine ran before this command, by its name. */
  readonly #origins = new Map<string, string | undefined>()
  /** The first sign of a failure. Servers of the same batch may still pass after it. */
  #atFailure: Rollout | undefined

  constructor(context: RollbackContext) {
    this.#context = context
  }

  /** @throws RolloutError; UsageError if nothing has changed. */
  async run(): Promise<Rollout> {
    const first = await this.#attempt({})
    if (first instanceof UsageError) throw first
    if (!(first instanceof RolloutError)) return first
    if (!this.#mayNeedServers(first.rollout)) throw first

    this.#context.print('a caller may need the previous server: trying again, servers first')
    const second = await this.#attempt({ backTo: first.rollout.id, waitsForRanks: true })
    if (second instanceof UsageError) throw await this.#returnMoved(first)
    if (!(second instanceof RolloutError)) return second
    // In the last stage, the version has passed, and only machines that are away lack it.
    throw second.rollout.stage === 'open' ? second : await this.#returnMoved(second)
  }

  async #attempt(step: RollbackStep): Promise<Rollout | RolloutError | UsageError> {
    const onRollout = (rollout: Rollout): void => {
      for (const { peer, version } of rollout.machines)
        if (!this.#origins.has(peer.name)) this.#origins.set(peer.name, version)
      if (rollout.machines.some(isFailing)) this.#atFailure ??= rollout
      this.#context.onRollout(rollout)
    }

    try {
      return await this.#context.rollOut({ ...step, onRollout })
    } catch (error) {
      if (error instanceof RolloutError || error instanceof UsageError) return error
      throw error
    }
  }

  /** Whether only callers have failed, while the servers still had the newer version. */
  #mayNeedServers({ id, stage, machines }: Rollout): boolean {
    const isServer = ({ peer }: RolloutMachine): boolean => this.#context.isServer(peer)
    const earlier = this.#atFailure?.machines ?? []
    const failed = [...earlier, ...machines].filter(isFailing)
    if (stage !== 'stopped' || failed.some(isServer)) return false

    const servers = earlier
      .filter(isServer)
      .filter(({ peer }) => this.#origins.get(peer.name) !== id)
    return servers.some(({ isHere }) => isHere) && servers.every(({ version }) => version !== id)
  }

  /** @returns the failure, with the versions that the machines have in the end. */
  async #returnMoved({ message, rollout }: RolloutError): Promise<RolloutError> {
    const originOf = ({ peer }: RolloutMachine): string | undefined => this.#origins.get(peer.name)
    const here = rollout.machines.filter(({ isHere }) => isHere)
    const moved = here.filter((one) => one.version === rollout.id && originOf(one) !== rollout.id)
    const returned = new Set<string>()
    const sentences = [message]

    // The machines have had different versions if a deploy has failed halfway.
    for (const origin of new Set(moved.flatMap((one) => originOf(one) ?? []))) {
      const names = moved.filter((one) => originOf(one) === origin).map(({ peer }) => peer.name)
      const version = `version ${origin.slice(0, 8)}`
      this.#context.print(sanitize(`returning ${listNames(names)} to ${version}`))
      const end = await this.#attempt({ backTo: origin, waitsForRanks: true, only: names })

      const { machines = [] } = end instanceof UsageError ? {} : rolloutOf(end)
      const back = machines.filter((one) => one.version === origin).map(({ peer }) => peer.name)
      const left = names.filter((name) => !back.includes(name))
      for (const name of back) returned.add(name)
      if (back.length > 0)
        sentences.push(`The command has returned ${listNames(back)} to ${version}`)
      if (left.length > 0 && end instanceof Error)
        sentences.push(`The command could not return ${listNames(left)}: ${end.message}`)

      // Only a rollout to all lets the machines pass a version on to those that are off.
      const isEverywhere = here.every((one) => originOf(one) === origin)
      if (isEverywhere && returned.size === moved.length) await this.#attempt({ backTo: origin })
    }

    const machines = rollout.machines.map(
      (one): RolloutMachine =>
        returned.has(one.peer.name)
          ? { ...one, state: 'waiting', version: originOf(one), progress: 0 }
          : one,
    )
    return new RolloutError(sentences.join('. '), { ...rollout, machines })
  }
}

/** A machine that restores its version after a failed trial has a reason already. */
function isFailing({ state, reason }: RolloutMachine): boolean {
  return state === 'failed' || (state === 'trying' && reason !== undefined)
}

function rolloutOf(end: Rollout | RolloutError): Rollout {
  return end instanceof RolloutError ? end.rollout : end
}
