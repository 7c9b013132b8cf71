// Both ends of the call with which a logger answers for its archive. Services are loaded only when
// needed, because most programs with a feed are small sensors. Spec: storage.md.

import { fromUtf8, type Uuid, utf8 } from '../../../../protocol/base/bytes.ts'
import { parseForeignJson } from '../../../../protocol/base/untrusted-json.ts'
import { groupOfChannel } from '../../../../protocol/channels/channels.ts'
import type { Pending } from '../../../../protocol/feeds/archive-gaps.ts'
import { ARCHIVE_SERVICE } from '../../../../protocol/feeds/archive-lines.ts'
import { FEED_PREFIX } from '../../../../protocol/feeds/feeds.ts'
import {
  awaitAnswers,
  codeOf,
  jsonSchemaOf,
  type Lyre,
  pause,
  perNode,
  Scope,
  UsageError,
} from '../../kit.ts'
import type * as Services from '../../services/index.ts'
import { OpenFeed } from '../feed.ts'
import type { Feed } from '../types.ts'
import { savedNameOf } from './archive-ids.ts'
import { type ArchiveQuery, checkEvery, type ExportPart } from './export-parts.ts'
import { readFolder } from './folder-export.ts'
import { SummaryTurn } from './summary-turn.ts'
import type { WriterContacts } from './writer-contacts.ts'

interface ArchiveMethods {
  /** Each value is an ExportPart as JSON, which is faster than the exact encoding of calls. */
  read(query?: Partial<ArchiveQuery>): AsyncIterable<Uint8Array>
}

interface Served {
  readonly scope: Scope
  read(query: ArchiveQuery): AsyncGenerator<ExportPart>
}

/** How long an export waits until the logger has saved what its writers had at the call. */
const CATCH_UP_MS = 5_000
const POLL_MS = 50

/** The archives that a node serves, by the names of their feeds. */
const servedBy = perNode(() => new Map<string, Served>())

let loading: Promise<typeof Services> | undefined

/** Only the first call takes real time, for which a simulation does not wait. */
export function loadServices(): Promise<typeof Services> {
  loading ??= import('../../services/index.ts')
  return loading
}

/** Serves a folder until the result closes, the node stops, or it serves that feed again. */
export async function serveArchive(
  lyre: Lyre,
  source: Feed,
  folder: string,
  writerContacts: WriterContacts,
): Promise<Scope> {
  const { defineService, serve } = await loadServices()
  const feed = source.name
  const served = servedBy(lyre)
  served.get(feed)?.scope.close()

  async function* read(query: ArchiveQuery): AsyncGenerator<ExportPart> {
    const silent = await findSilent(scope, feed)
    const pending = await findPending(scope, source)
    const contacts = writerContacts.snapshot(silent)
    const answering = [lyre, ...lyre.peers()].filter(({ uuid }) => !silent.includes(uuid))
    const names = new Map(answering.map(({ uuid, name }) => [uuid, savedNameOf(lyre, name)]))
    const present = new Set(names.values())
    const owners = new Map<string, string>()
    for (const [epoch, uuid] of (source instanceof OpenFeed && source.owners) || []) {
      const name = names.get(uuid)
      if (name !== undefined) owners.set(epoch, name)
    }
    const refused = source instanceof OpenFeed ? source.refusedWriters : []
    const schema = source instanceof OpenFeed ? jsonSchemaOf(source.schema) : undefined
    const turn = new SummaryTurn(scope)
    const view = { pending, present, contacts, owners, refused, schema, turn }
    yield* turn.during(readFolder(lyre, folder, query, view))
  }
  const serving = serve(lyre, defineService<ArchiveMethods>(ARCHIVE_SERVICE + feed), {
    async *read(given = {}) {
      const { since = Number.NEGATIVE_INFINITY, until = Number.POSITIVE_INFINITY, timeZone } = given
      const query = {
        since,
        until,
        every: checkEvery(given.every),
        timeZone,
        invalid: given.invalid,
      }
      for await (const part of read(query)) yield utf8(JSON.stringify(part))
    },
  })
  const scope = new Scope(lyre)
  served.set(feed, { read, scope })
  scope.own(() => {
    serving.close()
    served.delete(feed)
  })
  return scope
}

/** A writer that is out of reach stays a peer for half a minute. */
async function findSilent({ lyre, signal }: Scope, feed: string): Promise<Uuid[]> {
  const group = groupOfChannel(FEED_PREFIX + feed)
  const timeoutMs = lyre.isSearching() ? undefined : CATCH_UP_MS
  const synced = await awaitAnswers(lyre, group, signal, timeoutMs)
  return synced?.missing.map(({ uuid }) => uuid) ?? []
}

async function findPending({ lyre, signal }: Scope, feed: Feed): Promise<Pending> {
  // An application may pass a wrapper of the feed.
  if (!(feed instanceof OpenFeed)) return []

  const lateAt = lyre.clock.now() + CATCH_UP_MS
  let unread = feed.watchUnread()
  while (unread?.().length !== 0 && lyre.clock.now() < lateAt && !signal.aborted) {
    await pause(lyre.clock, POLL_MS, signal)
    unread ??= feed.watchUnread()
  }
  return unread?.().map((writer) => savedNameOf(lyre, writer)) ?? 'all'
}

/**
 * Asks the logger of a feed.
 * @throws UsageError if several loggers serve the feed; the errors of a call.
 */
export async function* askLogger(
  lyre: Lyre,
  feed: string,
  query: ArchiveQuery,
  { peer, signal }: Services.UseOptions,
): AsyncGenerator<ExportPart> {
  const own = peer === undefined ? servedBy(lyre).get(feed) : undefined
  if (own) return yield* own.read(query)

  const { CallError, defineService, findServers, use } = await loadServices()
  const service = defineService<ArchiveMethods>(ARCHIVE_SERVICE + feed)
  const servers = peer === undefined ? (await findServers(lyre, { signal })).items : []
  const loggers = servers.filter(({ services }) => services.includes(service.name))
  if (loggers.length > 1) {
    const names = loggers.map((one) => one.peer.name).sort()
    throw new UsageError(
      `${names.join(' and ')} each have an archive of the feed ${feed}: choose one with peer (--peer)`,
    )
  }

  try {
    for await (const bytes of use(lyre, service, {
      ...(peer !== undefined && { peer }),
      signal,
    }).read(query))
      yield parseForeignJson(fromUtf8(bytes), lyre.limits.jsonBytesMax) as ExportPart
  } catch (error) {
    if (codeOf(error) !== 'unserved') throw error
    const which = peer === undefined ? '' : ` named ${typeof peer === 'string' ? peer : peer.name}`
    throw new CallError(
      'unserved',
      `no logger${which} serves the archive of the feed ${feed}: start one whose saveFeed() has serve: true`,
    )
  }
}
