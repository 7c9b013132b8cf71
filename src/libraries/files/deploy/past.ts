// What the machines of a group have of an application before a deploy: its series, its versions and its data paths.

import type { ReleasedEdition } from '../../../../protocol/files/editions.ts'
import { groupOfOffer, type OfferValue } from '../../../../protocol/files/files.ts'
import type { KeptVersion } from '../../../../protocol/files/machines.ts'
import { UsageError } from '../../kit.ts'
import type { FilesHub } from '../hub.ts'
import type { MachineRecord } from '../machines.ts'
import { shortId } from '../title.ts'

/** One application, as the peers show it now. */
export class Past {
  readonly name: string
  /** Of its offers. That which most peers follow comes first. */
  readonly keys: readonly string[]
  readonly #offered: readonly OfferValue[]
  readonly #machines: readonly MachineRecord[]

  constructor(hub: FilesHub, group: string, name: string) {
    const keys = hub.keys().filter((key) => groupOfOffer(key) === group)
    const offered = keys.flatMap((key) =>
      hub.versions(key).flatMap((value) => (value.name === name ? { key, value } : [])),
    )
    this.name = name
    this.#offered = offered.map(({ value }) => value)
    this.#machines = hub.machines
      .list()
      .filter((one) => one.group === group && one.value.name === name)
    // Machines with an earlier Lyre only offer, and cannot change their series. Others can, so they count less.
    const votes = new Map<string, number>()
    for (const { key } of offered) votes.set(key, (votes.get(key) ?? 0) + 1)
    for (const { offerKey: key } of this.#machines) votes.set(key, (votes.get(key) ?? 0) - 0.5)
    this.keys = [...votes]
      .sort(([one, ones], [other, others]) => others - ones || (one < other ? -1 : 1))
      .map(([key]) => key)
  }

  /** The only application that machines of the group have. @throws UsageError if there is none, or several. */
  static onlyNameIn(hub: FilesHub, group: string): string {
    const machines = hub.machines.list().filter((one) => one.group === group)
    const [name, ...others] = [...new Set(machines.map(({ value }) => value.name))].sort()
    if (name === undefined) {
      throw new UsageError(
        `no machine of ${group} says which versions it has: start lyre fetch --atomic there, or update its Lyre`,
      )
    }
    if (others.length === 0) return name
    throw new UsageError(
      `the machines of ${group} have ${[name, ...others].join(', ')}: name one of them`,
    )
  }

  /** All versions that are or were offered, run, or have failed. */
  get editions(): ReleasedEdition[] {
    const kept = this.#machines.flatMap(({ value }) =>
      [value.current ?? [], value.offered ?? [], value.stop ?? []].flat(),
    )
    return [...this.#offered, ...kept]
  }

  /** All paths that are data somewhere. */
  get data(): string[] {
    return [
      ...this.#offered.flatMap(({ release }) => release?.data ?? []),
      ...this.#machines.flatMap(({ value }) => value.data ?? []),
    ]
  }

  /** The paths that the latest release has taken back. Machines that were off still have them as data. */
  get notData(): readonly string[] {
    const taken = this.#offered.filter(({ release }) => release?.stage === 'open')
    const { at = 0, release } = latestOf(taken) ?? {}
    // A later release may have named a path again, although it has not reached all machines.
    const again = [
      ...this.#offered.flatMap((one) => (one.at > at && one.release?.data) || []),
      ...this.#machines.flatMap(({ value }) => ((value.current?.at ?? 0) > at && value.data) || []),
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
   * The version that machines ran before the latest one, which may have reached none of them.
   * @throws UsageError if no machine has it.
   */
  previous(): KeptVersion {
    const values = this.#machines.map(({ value }) => value)
    const latest = latestOf(
      values.flatMap(({ current, offered, stop }) =>
        [current ?? [], offered ?? [], stop ?? []].flat(),
      ),
    )
    const before = values.flatMap(
      ({ current, previous }) => (current?.id === latest?.id ? previous : current) ?? [],
    )
    const { id } = latestOf(before) ?? {}
    const whole = before.find((one) => one.id === id && one.files > 0)
    if (whole !== undefined) return whole
    throw new UsageError(
      `no machine that is here has the previous version of ${this.name}: deploy its folder`,
    )
  }
}

function latestOf<One extends { readonly at: number }>(all: readonly One[]): One | undefined {
  return all.toSorted((one, other) => other.at - one.at)[0]
}
