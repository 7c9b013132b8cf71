// Announces an updated folder to peers: its running version, which the node also serves, and its
// rollout status (its "answer").
// Spec: releases.md.

import {
  bytesToId,
  decodeManifest,
  groupOfOffer,
  plainManifestIn,
  seriesOf,
  sizeOf,
} from '../../../../protocol/files/files.ts'
import { placeOf } from '../../../../protocol/files/fleet.ts'
import {
  type Answer,
  type KeptVersion,
  machineKey,
  readMachine,
  type Stop,
} from '../../../../protocol/files/machine-status.ts'
import { KNOWN_FACTS } from '../../../../protocol/updates/facts.ts'
import { isKeptFile } from '../../../../protocol/updates/project-files.ts'
import { isUnauthorized } from '../../../../protocol/updates/update-choice.ts'
import {
  idOf,
  type UpdateState,
  unlessEmpty,
  type Version,
} from '../../../../protocol/updates/update-state.ts'
import type { FileStore } from '../../files/file-store.ts'
import type { FilesHub } from '../../files/hub.ts'
import type { Holding } from '../../files/served-version.ts'
import { type Scope, UsageError } from '../../kit.ts'
import type { VersionStore } from './version-store.ts'

type Size = Omit<KeptVersion, 'at'>

/** What is announced of a manifest. */
interface Summary {
  readonly size: Size
  readonly keptFiles: readonly string[]
}

/** The dependencies of a MachineAnnouncer. */
export interface AnnouncerContext {
  readonly hub: FilesHub
  readonly scope: Scope
  readonly store: FileStore
  readonly hasCheck: boolean
  readonly hasTrial: boolean
}

/** Announces and serves the version in one folder. */
export class MachineAnnouncer {
  readonly #context: AnnouncerContext
  readonly #versions: VersionStore
  readonly #place: number
  /** The summaries of the current and the previous version, by id. */
  #summaries = new Map<string, Summary>()
  #holding: Holding | undefined
  #announced: { readonly key: string; readonly text: string } | undefined

  /** @param path the path of the install root. */
  constructor(context: AnnouncerContext, versions: VersionStore, path: string) {
    this.#context = context
    this.#versions = versions
    this.#place = placeOf(path)
    context.scope.own(() => {
      this.#withdraw()
      if (this.#announced !== undefined) context.hub.lyre.set(this.#announced.key, undefined)
    })
  }

  /** Offers the current version, unless the node does so already. It never rejects. */
  async serve(state: UpdateState): Promise<void> {
    const { key, name, from, current, previous } = state
    const { hub, scope } = this.#context

    const summaries = new Map<string, Summary>()
    for (const version of [current, previous]) {
      const summary =
        version &&
        (this.#summaries.get(version.id) ?? (await this.#attempt(this.#summarize(version))))
      if (summary !== undefined) summaries.set(summary.size.id, summary)
    }
    this.#summaries = summaries

    if (key !== this.#holding?.key) this.#withdraw()
    const size = current && summaries.get(current.id)?.size
    const own = hub.own(key)
    if (current === undefined || size === undefined || hub.isSource(key)) return
    if (current.isLocal || isUnauthorized(hub, state, current)) return
    if (own?.id === current.id && own.release?.mark === current.release?.mark) return
    const content = await this.#attempt(this.#versions.serve(current))
    if (content === undefined || scope.isClosed) return

    const { at, replaces, release, signed } = current
    const facts = { name, from, at, replaces, release, signed, source: false, full: false }
    const value = { ...size, ...facts, held: content.held.size }
    const holding: Holding = {
      key,
      value,
      manifest: content.manifest,
      held: content.held,
      isKept: true,
      read: (piece) => content.read(piece),
      release: (piece) => content.release(piece),
    }

    this.#holding = holding
    unlessUsedUp(() => hub.add(holding))
  }

  /** Publishes the machine's versions and its answer as a live value. */
  announce(state: UpdateState, answer: Answer | undefined): void {
    const { hub, scope, hasCheck, hasTrial } = this.#context
    if (scope.isClosed) return
    const group = groupOfOffer(state.key) ?? ''

    const keptOf = (version: Version | undefined): KeptVersion | undefined => {
      const id = version && idOf(version)
      if (version === undefined || id === undefined) return undefined
      // Fall back to zero sizes if the manifest is missing, so that the version is still announced
      // and can be replaced.
      const none = { files: 0, bytes: 0, pieces: 0 }
      const plain = version.plainId === undefined ? undefined : { id: version.plainId, ...none }
      // An installed version has no stage, because the other machines may never have run it.
      const hasStage = version !== state.offered && !version.isLocal
      return {
        ...(this.#summaries.get(id)?.size ?? { id, ...none, plain }),
        at: version.at,
        proof: version.signed ?? version.proof,
        stage: hasStage ? (version.release?.stage ?? 'open') : undefined,
      }
    }

    const stop = stopOf(state, hub.lyre.name)
    if (stop !== undefined) hub.catalog.stop(stop)
    const value = readMachine({
      series: seriesOf(state.key),
      name: state.name,
      hasCheck,
      hasTrial,
      answer,
      stop,
      current: keptOf(state.current),
      replaces: state.current?.isLocal && state.current.replaces,
      previous: keptOf(state.previous),
      offered: keptOf(state.offered),
      data: state.data,
      floor: hub.signatures.floorOf(state.name, 'update', state.proofs),
      obeys: KNOWN_FACTS,
      keptFiles: unlessEmpty(this.#summaries.get(state.current?.id ?? '')?.keptFiles ?? []),
    })

    const announced = { key: machineKey(this.#place, group), text: JSON.stringify(value) }
    if (announced.text === this.#announced?.text) return
    this.#announced = announced
    unlessUsedUp(() => hub.lyre.set(announced.key, JSON.parse(announced.text), { group }))
  }

  #attempt<Result>(act: Promise<Result>): Promise<Result | undefined> {
    return this.#versions.root.bestEffort.attempt('offer its version to peers', act)
  }

  #withdraw(): void {
    if (this.#holding !== undefined) this.#context.hub.remove(this.#holding)
    this.#holding = undefined
  }

  async #summarize(version: Version): Promise<Summary | undefined> {
    const encoded = await this.#versions.manifestOf(version)
    if (encoded === undefined) return undefined
    const manifest = decodeManifest(encoded)
    const size = { id: version.id, ...sizeOf(manifest.files) }
    const ignored = await this.#versions.pristineCopies.ignoredIn(version)
    const keptFiles = manifest.files
      .map(({ name }) => name)
      .filter((name) => isKeptFile(name, ignored))
    if (manifest.isPlain) return { size, keptFiles }
    const plain = plainManifestIn(encoded)
    const id = bytesToId(this.#context.store.hash(plain))
    return { size: { ...size, plain: { id, ...sizeOf(decodeManifest(plain).files) } }, keptFiles }
  }
}

/** The last release that has failed here, unless a later version has passed. */
function stopOf({ failed, current }: UpdateState, machine: string): Stop | undefined {
  const last = failed.findLast(({ release, at }) => release && at > (current?.at ?? 0))
  if (last?.release === undefined) return undefined
  const { id, at, release, reason } = last
  return { mark: release.mark, id, at, reason: `it has failed on ${machine}: ${reason}` }
}

/**
 * Runs `act`, and ignores that the node has reached its limit on live values, because updates must
 * not fail for that reason.
 */
function unlessUsedUp(act: () => void): void {
  try {
    act()
  } catch (error) {
    if (!(error instanceof UsageError)) throw error
  }
}
