// Prints the output of `lyre share`: its versions, and the machines that fetch them.

import { withMore } from '../../../protocol/base/short-lists.ts'
import { formatSize } from '../../../src/base/sizes.ts'
import { pluralize, sanitize } from '../../../src/base/wording.ts'
import type { JsonLine } from '../../../src/json-lines/event-lines.ts'
import type { FleetFailure, FleetMember, Share } from '../../../src/libraries/files/index.ts'
import type { Visit } from '../../shared/subcommand-runner.ts'
import { ProgressBar } from '../../terminal/transfer-progress.ts'
import { describeOmissions, shortOf, tableOfMachines } from './formatting.ts'
import type { GoalStatus } from './share-exit-condition.ts'

/** Prints each change once. */
export class FleetReport {
  readonly #visit: Visit
  readonly #share: Share
  readonly #progress: ProgressBar
  /** The last printed state of each member, by uuid. */
  #reported = new Map<string, { readonly member: string; readonly holder: string | undefined }>()
  #id: string | undefined
  #rival: string | undefined

  constructor(visit: Visit, share: Share) {
    this.#visit = visit
    this.#share = share
    this.#progress = new ProgressBar(visit.network)
  }

  /** Prints what has changed since the last call. */
  update(fleet: readonly FleetMember[]): void {
    this.#checkVersion()
    this.#reported = new Map(fleet.map((member) => [member.peer.uuid, this.#report(member)]))
    const active = fleet.filter(
      ({ isHere, state }) => isHere && state !== 'behind' && state !== 'failed',
    )
    const busy = active.filter(({ progress }) => progress < 1)
    if (busy.length === 0) {
      this.#progress.clear()
      this.#progress.restart()
      return
    }
    const { bytes } = this.#share
    const sent = active.reduce((sum, { progress }) => sum + progress * bytes, 0)
    const names = busy.map(({ peer }) => sanitize(peer.name)).join(', ')
    this.#progress.draw({ bytes: sent, total: active.length * bytes }, [`to ${names}`])
  }

  /** Prints the final table of machines. */
  end(fleet: readonly FleetMember[], missing: readonly string[]): void {
    this.#progress.clear()
    if (fleet.length === 0 && missing.length === 0) return
    const rows = fleet.map((member) => ({
      name: member.peer.name,
      version: member.version,
      state: stateOf(member),
    }))
    this.#visit.print(tableOfMachines(rows, missing))
  }

  /** Writes the final JSON line. */
  writeResult(fleet: readonly FleetMember[], { isSuccess: ok, missing }: GoalStatus): void {
    const { id } = this.#share
    const members = fleet.map(jsonOf)
    this.#visit.printJson({ event: 'fleet', time: Date.now(), id, ok, members, missing })
  }

  #checkVersion(): void {
    const { id, group, files, bytes, rival, name, omissions } = this.#share
    const { lyre, print, printJson, printError } = this.#visit

    if (id !== this.#id) {
      this.#progress.clear()
      const size = `${pluralize(files, 'file')}, ${formatSize(bytes)}`
      if (this.#id === undefined) {
        // Only for the first version. Later versions report their omissions in a warning.
        for (const line of describeOmissions(omissions)) print(line)
        print(`${size}, for ${sanitize(group)}. Ctrl-C ends this`)
        print(`this is version ${shortOf(id)}`)
      } else print(`the files have changed: ${size}, as version ${shortOf(id)}`)
      printJson({ event: 'share', time: Date.now(), id, group, files, bytes, leftOut: omissions })
      this.#id = id
      this.#reported.clear()
    }

    // Do not report a rival with our own stable id (a clone), because one of the two nodes soon
    // switches to another series.
    const isClone = lyre.stableId !== undefined && rival?.headers['X-LYRE-ID'] === lyre.stableId
    if (rival !== undefined && rival.uuid !== this.#rival && !isClone) {
      const who = sanitize(rival.name)
      printError(
        `another node called ${who} offers other files as ${sanitize(name)}: use --as or --name`,
      )
    }
    this.#rival = rival?.uuid
  }

  #report(member: FleetMember) {
    const { peer, state, version, progress, isDiskFull, failure } = member
    const { print, printJson } = this.#visit
    const reported = this.#reported.get(peer.uuid)
    const stage = isDiskFull ? 'full' : state === 'done' ? 'done' : 'busy'
    const now = {
      member: JSON.stringify([state, version, isDiskFull, failure]),
      holder: state === 'behind' || state === 'failed' ? undefined : stage,
    }
    if (reported?.member === now.member) return now

    this.#progress.clear()
    const time = Date.now()
    if (now.holder !== undefined && now.holder !== reported?.holder) {
      printJson({ event: 'holder', time, name: peer.name, uuid: peer.uuid, progress, isDiskFull })
    }
    printJson({ event: 'member', time, id: this.#id, ...jsonOf(member) })

    const name = sanitize(peer.name)
    if (failure !== undefined) {
      const kept = version === undefined ? '' : `, and has version ${shortOf(version)}`
      print(
        [`${name} failed${kept}: ${sanitize(failure.reason)}`, ...entriesOf(failure)].join('\n  '),
      )
    } else if (isDiskFull) print(`the disk of ${name} is full: make room there, and it goes on`)
    else if (state === 'trying') print(`${name} is trying the new version`)
    else if (state === 'done') {
      const all = this.#share.omissions.length === 0 ? 'everything' : 'all that was offered'
      print(`${name} has ${all}`)
    }

    return now
  }
}

function jsonOf({ peer, failure, version, ...rest }: FleetMember): JsonLine {
  const { name, uuid, endpoint } = peer
  return { name, uuid, endpoint, ...rest, version: version ?? null, failure: failure ?? null }
}

function stateOf({ state, progress, isHere, isDiskFull }: FleetMember): string {
  const text = state === 'fetching' ? `has only ${Math.floor(100 * progress)} %` : state
  return `${text}${isDiskFull ? ', its disk is full' : ''}${isHere ? '' : ', has left'}`
}

/** A line for each failed entry that the failure's `reason` does not already mention. */
function entriesOf({ reason: reported, entries, more }: FleetFailure): string[] {
  const unnamed = entries.filter(
    ({ name, reason }) => !reported.includes(name) || !reported.includes(reason),
  )
  const lines = unnamed.map(({ name, reason }) => `${sanitize(name)}: ${sanitize(reason)}`)
  return withMore(lines, more)
}
