// Both ends of the call with which a logger answers for its archive. Services are loaded only when
// needed, because most programs with a feed are small sensors. Spec: storage.md.

import { fromUtf8, utf8 } from '../../../../protocol/base/bytes.ts'
import { parseForeignJson } from '../../../../protocol/base/untrusted-json.ts'
import { ARCHIVE_SERVICE } from '../../../../protocol/feeds/archive-lines.ts'
import { codeOf, type Lyre, perNode, Scope, UsageError } from '../../kit.ts'
import type { UseOptions } from '../../services/index.ts'
import { type ExportPart, readFolder, type TimeRange } from './folder-export.ts'

interface ArchiveMethods {
  /** Each value is an ExportPart as JSON, which is faster than the exact encoding of calls. */
  read(range?: Partial<TimeRange>): AsyncIterable<Uint8Array>
}

/** The archives that a node serves, by the names of their feeds. */
const servedBy = perNode(
  () => new Map<string, { readonly folder: string; readonly scope: Scope }>(),
)

/** Serves a folder until the result closes, the node stops, or it serves that feed again. */
export async function serveArchive(lyre: Lyre, feed: string, folder: string): Promise<Scope> {
  const { defineService, serve } = await import('../../services/index.ts')
  const served = servedBy(lyre)
  served.get(feed)?.scope.close()

  const serving = serve(lyre, defineService<ArchiveMethods>(ARCHIVE_SERVICE + feed), {
    async *read({ since = Number.NEGATIVE_INFINITY, until = Number.POSITIVE_INFINITY } = {}) {
      for await (const part of readFolder(lyre.disk, folder, { since, until }))
        yield utf8(JSON.stringify(part))
    },
  })
  const scope = new Scope(lyre)
  served.set(feed, { folder, scope })
  scope.own(() => {
    serving.close()
    served.delete(feed)
  })
  return scope
}

/** @throws UsageError if several loggers serve the feed; the errors of a call. */
export async function* askLogger(
  lyre: Lyre,
  feed: string,
  range: TimeRange,
  { peer, signal }: UseOptions,
): AsyncGenerator<ExportPart> {
  const own = peer === undefined ? servedBy(lyre).get(feed) : undefined
  if (own) return yield* readFolder(lyre.disk, own.folder, range)

  const { CallError, defineService, findServers, use } = await import('../../services/index.ts')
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
    for await (const bytes of use(lyre, service, { peer, signal }).read(range))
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
