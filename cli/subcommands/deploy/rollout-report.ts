// Prints the output of `lyre deploy`: its version, and the progress of the machines.

import { andMore } from '../../../protocol/base/short-lists.ts'
import { formatSize } from '../../../src/base/sizes.ts'
import { pluralize, sanitize } from '../../../src/base/wording.ts'
import { addressOf, vanishedBeside } from '../../../src/fleet/common/program-nodes.ts'
import type { Peer, PeerStatus, StatusWatch } from '../../../src/index.ts'
import type { JsonLine } from '../../../src/json-lines/event-lines.ts'
import type { Rollout, RolloutMachine } from '../../../src/libraries/files/index.ts'
import { missingNames } from '../../../src/visitors/incomplete-results.ts'
import type { Visit } from '../../shared/subcommand-runner.ts'
import { ProgressBar } from '../../terminal/transfer-progress.ts'
import { listOf, shortOf, tableOfMachines } from '../files/formatting.ts'
import { isOnMachine, machineOf } from '../programs/targets.ts'
import { describeFailure } from './rollout-failure.ts'
import { VolatileMachines } from './volatile-machines.ts'

const LOOP_CODES: readonly string[] = ['round-failed', 'round-stuck']

/** Prints each change once. */
export class RolloutReport {
  readonly #visit: Visit
  readonly #progress: ProgressBar
  readonly #isWithoutNode: boolean
  /** A further rollback would return to the version that this one leaves. */
  readonly #isBack: boolean
  readonly #watch: StatusWatch
  readonly #volatile: VolatileMachines
  /** The uuids of the machines on which a program was down when their trial began. */
  readonly #downBefore = new Set<string>()
  #last: Rollout | undefined
  /** The peers from before the first machine had its turn. */
  #peersBefore: readonly Peer[] = []
  /** The last printed state of each machine, by uuid. */
  #reported = new Map<string, string>()

  constructor(visit: Visit, isWithoutNode = false, isBack = false) {
    this.#isBack = isBack
    this.#isWithoutNode = isWithoutNode
    this.#visit = visit
    this.#progress = new ProgressBar(visit.network)
    this.#watch = visit.lyre.watchStatus()
    this.#volatile = new VolatileMachines(this.#watch)
  }

  get statuses(): readonly PeerStatus[] {
    return this.#watch.list()
  }

  get hasBegun(): boolean {
    return this.#last !== undefined
  }

  get hasMachines(): boolean {
    return (this.#last?.machines.length ?? 0) > 0
  }

  /** Prints what has changed since the last call. */
  update(rollout: Rollout): void {
    const { print, printJson } = this.#visit
    const { id, name, files, bytes, data, stage, machines } = rollout
    this.#progress.clear()

    if (this.#last === undefined) this.#peersBefore = this.#visit.lyre.peers()
    // A failed rollback goes on with the version to which it returns its machines.
    if (id !== this.#last?.id) {
      this.#reported.clear()
      print(
        `version ${shortOf(id)} of ${sanitize(name)}: ${pluralize(files, 'file')}, ${formatSize(bytes)}`,
      )
      if (rollout.isUnchanged) print('all machines have this code already')
      else if (data.length > 0) print(`data that all versions share: ${sanitize(data.join(', '))}`)
      printJson({ event: 'deploy', time: Date.now(), id, name, files, bytes, data })
    }

    this.#reported = new Map(
      machines.map((machine) => [machine.peer.uuid, this.#report(machine, rollout)]),
    )
    if (stage !== this.#last?.stage) {
      printJson({ event: 'stage', time: Date.now(), id, stage })
      if (stage === 'open' && !rollout.isUnchanged) this.#printOpening(rollout)
    }
    this.#last = rollout

    const busy = machines.filter(({ isHere, state }) => isHere && state === 'fetching')
    const sent = busy.reduce((sum, { progress }) => sum + progress * bytes, 0)
    if (busy.length === 0) this.#progress.restart()
    else this.#progress.draw({ bytes: sent, total: busy.length * bytes }, [`to ${namesOf(busy)}`])
  }

  /** Leaves the problems of the nodes to a verdict, whose looks then get new answers from all. */
  endWatch(): void {
    this.#watch.close()
  }

  /** Prints the final table of machines. */
  end({ id, stage, machines, missing }: Rollout, ok: boolean): void {
    const { print, printJson, warn } = this.#visit
    this.#progress.clear()
    const rows = machines.map((machine) => ({
      name: machine.peer.name,
      version: machine.version,
      state: stateOf(machine),
    }))
    if (rows.length + missing.length > 0) print(tableOfMachines(rows, missing))

    const unchecked = machines.filter(
      ({ state, isStaged, hasCheck }) => state === 'done' && isStaged && !hasCheck,
    )
    if (unchecked.length > 0) {
      warn(
        `the version had no probation on ${namesOf(unchecked)}: add --check COMMAND to lyre fetch there`,
      )
    }

    if (!this.#isWithoutNode) this.#warnOfVanished(machines)
    this.#warnOfLoops(machines)
    this.#warnOfDownBefore(machines)
    for (const [text, names] of this.#volatile.among(machines)) {
      warn(`on ${listOf(names)}, ${sanitize(text)} there`)
      printJson({ event: 'warning', time: Date.now(), code: 'disk-volatile', text, names })
    }

    printJson({
      event: 'rollout',
      time: Date.now(),
      id,
      ok,
      stage,
      machines: machines.map(jsonOf),
      missing,
    })
  }

  /** Prints the final report after a signal has interrupted the rollout. */
  interrupt(): void {
    if (this.#last === undefined) return
    this.end(this.#last, false)
    for (const line of describeFailure(this.#last).lines) this.#visit.print(line)
    if (this.#last.stage === 'staged')
      this.#visit.warn(
        `no further machine gets this version: ${this.#isBack ? 'deploy the code that you want' : 'deploy again, or roll back with --back'}`,
      )
  }

  /** Names the machines that peers miss. Nobody knows whether they are in the group. */
  warnOfAbsent({ machines }: Rollout): void {
    const absent = missingNames(this.#watch, ['problem', 'warning']).filter(
      (name) => !machines.some(({ peer }) => isOnMachine(name, peer.name)),
    )
    const names = [...new Set(absent.map(machineOf))]
    if (names.length === 0) return
    this.#visit.warn(
      `${listOf(names)} ${names.length === 1 ? 'is' : 'are'} missing, and may still need this version: see lyre status, or wait with --expect`,
    )
  }

  #hasProgramDown({ uuid }: RolloutMachine['peer']): boolean {
    const status = this.#watch.list().find(({ peer }) => peer.uuid === uuid)
    return status?.problems.some(({ code }) => code === 'monitor-failed') ?? false
  }

  #warnOfDownBefore(machines: readonly RolloutMachine[]): void {
    const down = machines.filter(
      ({ peer, state }) => state === 'failed' && this.#downBefore.has(peer.uuid),
    )
    if (down.length === 0) return
    this.#visit.warn(
      `a program on ${namesOf(down)} was already down before this deploy, and fails each version until it runs: see why with lyre output, repair it, and deploy the folder with the version that you want`,
    )
  }

  /**
   * A check may pass although the program hangs. Without a check, nothing has waited for the
   * program's start.
   */
  #warnOfVanished(machines: readonly RolloutMachine[]): void {
    const { lyre, warn } = this.#visit
    const now = lyre.peers()
    const vanished = machines
      .filter(({ state, isHere, hasCheck }) => state === 'done' && isHere && hasCheck)
      .flatMap(({ peer }) => vanishedBeside(peer, this.#peersBefore, now))
    const names = [...new Set(vanished.map(({ name }) => name))]
    if (names.length === 0) return
    warn(
      `${listOf(names)} ${names.length === 1 ? 'has' : 'have'} not come back after the update: ${this.#isBack ? 'see why with lyre output' : 'if the program hangs, roll back with --back'}`,
    )
  }

  /** A failing loop causes no rollback, because it may only miss a peer that is away. */
  #warnOfLoops(machines: readonly RolloutMachine[]): void {
    const { warn, printJson } = this.#visit
    const passed = machines.filter(({ state }) => state === 'done')
    const addresses = passed.map(({ peer }) => addressOf(peer))
    for (const { peer, problems } of this.#watch.list()) {
      if (!addresses.includes(addressOf(peer))) continue
      for (const { code, text } of problems.filter((one) => LOOP_CODES.includes(one.code))) {
        warn(sanitize(`${peer.name}: ${text} [${code}]`))
        printJson({ event: 'warning', time: Date.now(), code, text, names: [peer.name] })
      }
    }
  }

  #printOpening({ machines, missing }: Rollout): void {
    const { print } = this.#visit
    const others = machines.filter(({ isStaged }) => !isStaged)
    print(
      `last stage: all machines may take the version now${others.length > 0 ? `, also ${namesOf(others)}` : ''}`,
    )
    if (missing.length > 0)
      print(`waiting for ${listOf(missing)}. After Ctrl-C, the other machines pass the version on`)
  }

  #report(machine: RolloutMachine, { id, data, machines, missing, isUnchanged }: Rollout): string {
    const { peer, state, isHere, reason, isStaged, putAside } = machine
    const { print, printJson } = this.#visit
    const former = this.#reported.get(peer.uuid)
    const now = JSON.stringify([state, isHere, reason, putAside])
    if (now === former) return now

    printJson({ event: 'machine', time: Date.now(), id, ...jsonOf(machine) })
    const name = sanitize(peer.name)
    const total = machines.length + missing.length
    if (former === undefined && !isStaged) {
      print(
        `${name} fetches without --atomic: it gets the version in the last stage, without probation${data.length > 0 ? ', and does not remember --data' : ''}`,
      )
    }

    if (!isHere)
      print(
        `${name} has left${state === 'trying' || state === 'fetching' ? ' in its turn: waiting for it' : ''}`,
      )
    else if (reason !== undefined)
      print(
        `${name}${state === 'failed' ? ' failed' : ''}: ${sanitize(machine.reasonParts?.summary ?? reason)}`,
      )
    else if (state === 'trying') {
      print(`${name} is trying the version`)
      if (this.#hasProgramDown(peer)) this.#downBefore.add(peer.uuid)
    } else if (state === 'done' && !isUnchanged && !former?.startsWith('["done"'))
      print(
        `${name} has passed (${machines.filter((one) => one.state === 'done').length} of ${total})`,
      )

    if (isHere && putAside !== undefined && !former?.includes(JSON.stringify(putAside))) {
      const more = putAside.count - putAside.names.length
      print(
        `${name} has put aside ${listOf(putAside.names)}${andMore(more)}: ${sanitize(putAside.reason)}`,
      )
    }

    return now
  }
}

function jsonOf({
  peer,
  version,
  reason,
  reasonParts,
  putAside,
  ...rest
}: RolloutMachine): JsonLine {
  const { name, uuid, endpoint } = peer
  return {
    name,
    uuid,
    endpoint,
    ...rest,
    version: version ?? null,
    reason: reason ?? null,
    putAside: putAside ?? null,
  }
}

function namesOf(machines: readonly RolloutMachine[]): string {
  return listOf(machines.map(({ peer }) => peer.name))
}

function stateOf({ state, isHere, isStaged }: RolloutMachine): string {
  return `${state}${isStaged ? '' : ', not staged'}${isHere ? '' : ', has left'}`
}
