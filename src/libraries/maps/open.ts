// Opens a map: starts the node, reads the file, and waits until the map has caught up.

import { toHex } from '../../../protocol/base/bytes.ts'
import { addDowntime, downtimeOf } from '../../../protocol/maps/downtime.ts'
import { type Hash, RUN_BYTES } from '../../../protocol/maps/entry.ts'
import { EntryTable } from '../../../protocol/maps/entry-table.ts'
import { PendingWrites } from '../../../protocol/maps/pending-writes.ts'
import { type Lyre, onAbort, pause, perNode, Scope, UsageError } from '../kit.ts'
import { MapAccessControl } from './access-control.ts'
import { MapClock } from './clock.ts'
import { describeMap } from './description.ts'
import { EarlyChannel } from './early-channel.ts'
import { LoserFile } from './loser-file.ts'
import { OpenMap } from './map.ts'
import { MapFile } from './map-file.ts'
import { NetworkQuarantine } from './network-quarantine.ts'
import { type MapSettings, settingsOf } from './options.ts'
import { MapReports } from './problem-reports.ts'
import type { MapOptions, SharedMap } from './types.ts'

/**
 * Loading yields to the event loop after this many records, so that the node keeps answering its
 * peers.
 */
const SLICE_RECORDS = 1_000

const scopesOf = perNode(() => new Map<string, Scope>())

/** See `openMap()`. */
export async function openMapWith(
  hash: Hash,
  lyre: Lyre,
  name: string,
  options: MapOptions,
): Promise<SharedMap> {
  const settings = settingsOf(lyre, name, options)
  const { signal } = settings

  const scopes = scopesOf(lyre)
  // Wait for a closed map of the same name, which may still be writing its file.
  if (scopes.get(name)?.isClosed) await scopes.get(name)?.undone()
  signal?.throwIfAborted()
  const stopping = () => new UsageError(`the map ${name} cannot be opened, because the node stops`)
  if (lyre.state === 'stopping') throw stopping()

  // Loop, because the program may restart the node while start() is awaited.
  do await lyre.start()
  while (lyre.state === 'starting')
  if (scopes.get(name)?.isClosed === false) {
    throw new UsageError(`the map ${name} is open on this node: share it, or close() it first`)
  }

  const scope = Scope.ofStore(lyre)
  scopes.set(name, scope)
  const forget = () => scopes.get(name) === scope && scopes.delete(name)
  scope.own(() => void scope.undone().then(forget))
  const unlisten = onAbort(signal, () => scope.close())

  try {
    signal?.throwIfAborted()
    if (lyre.state !== 'started') throw stopping()
    describeMap(scope, name, settings)
    const map = await load(hash, scope, name, settings)
    await map.open()
    scope.signal.throwIfAborted()
    return map
  } catch (error) {
    const hasEnded = scope.signal.aborted
    scope.close()
    signal?.throwIfAborted()
    throw hasEnded ? stopping() : error
  } finally {
    unlisten()
  }
}

async function load(
  hash: Hash,
  scope: Scope,
  name: string,
  settings: MapSettings,
): Promise<OpenMap> {
  const { lyre } = scope
  const reports = new MapReports(scope, name)
  const earlyChannel = new EarlyChannel(scope, name)

  const file = settings.isHolder ? new MapFile(lyre, name) : undefined
  if (file !== undefined) scope.own(() => file.close())
  const claim = (path: string): Promise<void> =>
    new NetworkQuarantine(lyre.disk, hash, path, name).claim(scope, reports)
  const { log, losers } = file ? await reports.watchDisk().watch(file.read(hash, claim)) : {}
  scope.signal.throwIfAborted()
  for (let count = 1; log?.advance(); count++) {
    if (count % SLICE_RECORDS === 0) await endSlice(scope)
  }
  if (log?.isWhole === false) file?.abandon(log.tailBytes)

  const accessControl = new MapAccessControl(lyre, name, hash)
  const clock = new MapClock(lyre.clock, log?.reading)
  const table = new EntryTable(hash, accessControl)
  const now = clock.now()
  const downtimeMs = downtimeOf(log?.reading, clock.reading())
  table.ownWrites.confirm(log?.confirmed ?? 0)
  for (const [index, entry] of (log?.entries ?? []).entries()) {
    addDowntime(entry, downtimeMs)
    table.restore(entry, now)
    if ((index + 1) % SLICE_RECORDS === 0) await endSlice(scope)
  }
  if (downtimeMs && table.canExpire) file?.outdate()
  if (log !== undefined && log.damageCount > 0) reports.handleDamage(log.damageCount)

  const loserFile = new LoserFile(lyre, name, table)
  if (losers !== undefined) {
    let count = 0
    const step = () => ++count % SLICE_RECORDS === 0 && endSlice(scope)
    const damageCount = await loserFile.restore(losers, now, step)
    if (damageCount > 0) reports.handleDamagedLosers(damageCount)
  }

  const run = toHex(lyre.randomBytes(RUN_BYTES))
  const pendingWrites = new PendingWrites(table, run, (digest) => accessControl.sign(digest))
  return new OpenMap(
    { scope, name, table, pendingWrites, clock, accessControl, reports, earlyChannel },
    settings,
    file && { entries: file, losers: loserFile },
  )
}

async function endSlice({ lyre, signal }: Scope): Promise<void> {
  await pause(lyre.clock, 0, signal)
  signal.throwIfAborted()
}
