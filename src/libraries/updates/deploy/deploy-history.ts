// Collects what a group's machines report about an application before a deploy: its series, its
// versions and its data paths.

import {
  joinAncestries,
  supersede,
  type VersionMetadata,
} from '../../../../protocol/files/ancestry.ts'
import { groupOfOffer, type OfferValue } from '../../../../protocol/files/files.ts'
import type { KeptVersion, MachineValue } from '../../../../protocol/files/machine-status.ts'
import type { ReleaseMetadata } from '../../../../protocol/files/version-catalog.ts'
import type { KeptVersionFacts } from '../../../../protocol/updates/facts.ts'
import {
  latestOf,
  type MachineVersions,
  rollbackOf,
} from '../../../../protocol/updates/rollback-target.ts'
import { shortId } from '../../files/display-names.ts'
import type { FilesHub } from '../../files/hub.ts'
import type { MachineRecord } from '../../files/machine-registry.ts'
import { rivalsOf } from '../../files/version-order.ts'
import { UsageError } from '../../kit.ts'
import { isCalled } from './rollout-table.ts'

/** The deployed versions of one application, as peers report them now. */
export class DeployHistory {
  readonly name: string
  /** The keys of the application's offers. The key that most peers follow comes first. */
  readonly keys: readonly string[]
  /** Whether the user has named the machines in `expect`. */
  readonly hasNamedMachines: boolean
  /** The data paths that untrusted machines report. */
  readonly claims: readonly { readonly machine: string; readonly paths: readonly string[] }[]
  /** The machines that have the application. */
  readonly machines: readonly MachineRecord[]
  readonly #offered: readonly OfferValue[]
  readonly #hub: FilesHub
  /**
   * The machines whose reports are trusted. Empty with an enforced device list, or the publisher
   * would sign unverified claims.
   */
  readonly #trusted: readonly MachineRecord[]
  /** The machines whose data paths are trusted. This includes those named in `expect`. */
  readonly #trustedForData: readonly MachineRecord[]

  constructor(hub: FilesHub, group: string, name: string, expect: readonly string[] = []) {
    const keys = hub.keys().filter((key) => groupOfOffer(key) === group)
    const offered = keys.flatMap((key) =>
      rivalsOf(hub, key, true).flatMap((value) => (value.name === name ? { key, value } : [])),
    )
    const enforced = hub.signatures.keyOf(group, name)

    this.name = name
    this.#hub = hub
    this.#offered = offered.map(({ value }) => value)
    this.machines = hub.machines
      .list()
      .filter((one) => one.group === group && one.value.name === name)

    this.#trusted = enforced === undefined ? this.machines : []
    const isTrusted = ({ peer }: MachineRecord): boolean =>
      enforced === undefined || expect.some((one) => isCalled(peer, one, true))
    this.hasNamedMachines = expect.length > 0
    this.#trustedForData = this.machines.filter(isTrusted)
    this.claims = this.machines.flatMap((one) =>
      isTrusted(one) ? [] : { machine: one.peer.name, paths: one.value.data ?? [] },
    )

    // Vote for a key. Machines without `--atomic` only offer and cannot change their series, so
    // they get a full vote and others half.
    const votes = new Map<string, number>()
    for (const { key } of offered) votes.set(key, (votes.get(key) ?? 0) + 1)
    for (const { offerKey: key } of this.machines) votes.set(key, (votes.get(key) ?? 0) - 0.5)
    const keysByVotes = [...votes]
      .sort(([one, ones], [other, others]) => others - ones || (one < other ? -1 : 1))
      .map(([key]) => key)
    this.keys = enforced === undefined ? keysByVotes : [enforced]
  }

  /**
   * The only application that machines of the group have.
   * @throws UsageError if there is none, or several.
   */
  static onlyNameIn(hub: FilesHub, group: string): string {
    const machines = hub.machines.list().filter((one) => one.group === group)
    const [name, ...others] = [...new Set(machines.map(({ value }) => value.name))].sort()
    if (name === undefined) {
      throw new UsageError(
        `no machine of ${group} says which versions it has: start lyre fetch --atomic there`,
      )
    }
    if (others.length === 0) return name
    throw new UsageError(
      `the machines of ${group} have ${[name, ...others].join(', ')}: name one of them`,
    )
  }

  /**
   * Makes a version replace all known ones, and those that installed versions have replaced,
   * because a machine that is off may still run them (releases.md 4.4).
   */
  supersede<Own extends VersionMetadata>(own: Own): Own {
    const { signatures } = this.#hub
    const known = supersede(own, this.#knownVersions)
    const installed = this.machines.flatMap(({ value: { current, replaces } }) =>
      replaces ? { proof: current?.proof, replaces } : [],
    )

    // A new card has no floor, so only this proof makes up for a clock that is behind.
    let { at } = known
    for (const { proof } of signatures.isEnforced ? installed : []) {
      if (signatures.isProof(this.name, proof) && signatures.mayExceed(this.name, proof))
        at = Math.max(at, proof.at + 1)
    }

    const earlier = installed.map(({ replaces }) =>
      Object.fromEntries(Object.entries(replaces).filter(([, namedAt]) => namedAt < at)),
    )
    return { ...known, at, replaces: joinAncestries([known.replaces ?? {}, ...earlier]) }
  }

  /** All versions that are or were offered, run, or have failed. */
  get #knownVersions(): ReleaseMetadata[] {
    const kept = this.#trusted.flatMap(({ value }) =>
      [value.current ?? [], value.offered ?? [], value.stop ?? []].flat(),
    )
    return [...this.#offered, ...kept]
  }

  /** The paths that any offered release or trusted machine lists as data. */
  get data(): string[] {
    return [
      ...this.#offered.flatMap(({ release }) => release?.data ?? []),
      ...this.#trustedForData.flatMap(({ value }) => value.data ?? []),
    ]
  }

  /**
   * The paths that the latest release has declared to be no longer data. Machines that were off
   * still have them as data.
   */
  get notData(): readonly string[] {
    const taken = this.#offered.filter(({ release }) => release?.stage === 'open')
    const { at = 0, release } = latestOf(taken) ?? {}
    // Leave out the paths that a later release has made data again, even if that release has not
    // reached all machines.
    const again = [
      ...this.#offered.flatMap((one) => (one.at > at && one.release?.data) || []),
      ...this.#trusted.flatMap(({ value }) => ((value.current?.at ?? 0) > at && value.data) || []),
    ]
    const bare = (path: string): string => path.replace(/\/$/, '')
    return release?.notData?.filter((path) => !again.map(bare).includes(bare(path))) ?? []
  }

  /** @throws UsageError if another deploy is under way. */
  refuseRival(): void {
    const rival = this.#offered.find(
      ({ source, release }) => source && release && release.stage !== 'stopped',
    )
    if (rival === undefined) return
    throw new UsageError(
      `${rival.from} is deploying version ${shortId(rival.id)} of ${this.name}: wait until that has ended`,
    )
  }

  /**
   * The last version that the fleet ran before the latest one.
   * @param known tells which versions differ only in dates and facts. Those are the last resort.
   * @throws UsageError if no machine has it.
   */
  previous(known: readonly KeptVersionFacts[]): KeptVersion {
    const { isEnforced } = this.#hub.signatures
    const values = this.#machineVersions
    const contents = new Map(known.map(({ id, content }) => [id, content]))
    const chosen = rollbackOf(values, this.#offered, contents) ?? rollbackOf(values, this.#offered)
    if (chosen !== undefined) return withoutRelease(chosen)
    const signed = isEnforced ? ' with the signature of a device that may update' : ''
    throw new UsageError(
      `no machine that is here has the previous version of ${this.name}${signed}, and failed rollouts do not count: deploy its folder`,
    )
  }

  /** @throws UsageError if no machine can serve the version. */
  kept(id: string): KeptVersion {
    const version = this.#machineVersions
      .flatMap(({ current, previous }) => [current ?? [], previous ?? []].flat())
      .find((one) => one.id === id && one.files > 0)
    if (version !== undefined) return withoutRelease(version)
    throw new UsageError(`no machine that is here can offer version ${shortId(id)} of ${this.name}`)
  }

  get #machineVersions(): MachineVersions[] {
    const { isEnforced } = this.#hub.signatures
    return this.machines.map(({ value }) => (isEnforced ? this.#provenOf(value) : value))
  }

  /** The versions of a machine that an authorized device has signed. */
  #provenOf({ current, previous, offered }: MachineValue): MachineVersions {
    const prove = (kept: KeptVersion | undefined): KeptVersion | undefined => {
      if (kept?.proof?.id !== kept?.id || kept === undefined) return undefined
      const { proof } = kept
      const isProven = this.#hub.signatures.isProof(
        this.name,
        proof,
        kept.files > 0 ? kept : undefined,
      )
      return isProven ? { ...kept, at: proof.at } : undefined
    }
    return { current: prove(current), previous: prove(previous), offered: prove(offered) }
  }
}

function withoutRelease({ proof: _, stage: __, ...version }: KeptVersion): KeptVersion {
  return version
}
