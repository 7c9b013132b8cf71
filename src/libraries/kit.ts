// The internal interface from the libraries to the node, and the helpers that they share.
// docs/internals.md says how to use them. The package does not export it.

import type { PeerValue } from '../../protocol/values/peer-values.ts'
import type { Lyre } from '../node/lyre.ts'
import { INTERNALS } from '../node/node-internals.ts'

export { onAbort, pause } from '../base/abort-signals.ts'
export {
  checkInteger,
  checkNode,
  checkNodeOfAnyCopy,
  checkNumber,
  checkObject,
  checkReachable,
  checkSignal,
  checkType,
  shown,
} from '../base/argument-checks.ts'
export type { AsJson, PartlyJson } from '../base/as-json.ts'
export { isOn } from '../base/boolean-settings.ts'
export { type BulkWriter, bulkWritersOf } from '../base/bulk-writer.ts'
export { CALENDAR_UNITS, Calendar, type CalendarUnit } from '../base/calendar.ts'
export { type CallSite, captureSite, withSite } from '../base/call-site.ts'
export { blameCaller, isCallersError } from '../base/callers-errors.ts'
export { type Closable, closable, type Subscription, subscription } from '../base/closable.ts'
export { copyOptions } from '../base/copy-options.ts'
export { Credentials, credentialsOf } from '../base/credentials.ts'
export { closeAfter, codeOf, forEachAtOnce, isMissing } from '../base/disk-helpers.ts'
export { reserveOf } from '../base/disk-reserve.ts'
export { formatCompactAge } from '../base/durations.ts'
export { isMessageKey, withoutStatement } from '../base/error-fields.ts'
export { noteHandlerFailure } from '../base/failure-observer.ts'
export { jsonSchemaOf } from '../base/json-schema.ts'
export { similarNames } from '../base/nearest-name.ts'
export type { NodeClock } from '../base/node-clock.ts'
export { describeAbsence, nameOfNode } from '../base/peer-names.ts'
export { isExpectedAs } from '../base/peer-words.ts'
export { type ProcessStat, parseProcessStat } from '../base/process-stat.ts'
export { ResettableTimer } from '../base/resettable-timer.ts'
export {
  hideSecrets,
  rereadOwnSecrets,
  withoutKnownSecrets,
  withoutOwnSecrets,
} from '../base/secret-redaction.ts'
export { SerialQueue } from '../base/serial-queue.ts'
export { formatSize } from '../base/sizes.ts'
export { sorted } from '../base/sort-order.ts'
export {
  formatIssues,
  isPromise,
  type SchemaInput,
  type SchemaIssue,
  type SchemaOutput,
  type SchemaResult,
  type StandardSchema,
  withIssues,
} from '../base/standard-schema.ts'
export { type Stripped, withoutStripped } from '../base/stripped-fields.ts'
export { decodeLeniently } from '../base/text-encoding.ts'
export { parseDate, TimeFormat } from '../base/times.ts'
export {
  type OptionNames,
  refuseUnknownOptions,
  warnOfMqttPattern,
  warnOfUnservedMethods,
} from '../base/unknown-options.ts'
export { Waiters, type WaitLimits } from '../base/waiters.ts'
export { listNames, pluralize, quoted, sanitize } from '../base/wording.ts'
export {
  type Attempt,
  beginAttempt,
  noteDone,
  noteOffer,
  noteRead,
  noteStandby,
  noteWork,
} from '../base/work-observer.ts'
export { LyreError, NetworkError, TimeoutError, UsageError } from '../errors.ts'
export type {
  AsyncStore,
  Disk,
  DiskFile,
  DiskFlags,
  DiskStats,
  Host,
  Storage,
} from '../host/host.ts'
export { KeptFile } from '../host/saving/kept-file.ts'
export { saveFile } from '../host/saving/save-file.ts'
export { warnOfDates } from '../node/advice/dates.ts'
export { usageWarningsOf } from '../node/advice/usage-warnings.ts'
export type { Channel, ChannelMessage } from '../node/channels/channel.ts'
export type { SendQueues, SlowPeers } from '../node/channels/slow-peers.ts'
export { type DescriptionWatch, watchDescriptions } from '../node/descriptions/peer-descriptions.ts'
export { type Actor, Rights, type Signed } from '../node/devices/rights.ts'
export { text, type ValueEvent } from '../node/events/events.ts'
export { listen } from '../node/events/library-listeners.ts'
export { type FindOptions, type Found, type List, listsOf } from '../node/lists/list-queries.ts'
export { Histogram } from '../node/metrics/histogram.ts'
export type { MetricSource } from '../node/metrics/library-metrics.ts'
export type { MetricSample, Metrics } from '../node/metrics/metrics.ts'
export type {
  DeliveryLimits,
  EndWarning,
  Exit,
  ReportUnsent,
  RunningWork,
  Sharing,
  Unsent,
} from '../node/run/stop-tasks.ts'
export { hasPrivateKey } from '../node/security/private-keys.ts'
export { meetChannel } from '../node/stopping/young-node-delivery.ts'
export { checkJsonWrite } from '../node/values/json-writes.ts'
export {
  type InputAt,
  type KeyedValue,
  type KeyOf,
  type KeySchemas,
  type KeysMatching,
  KeyValidators,
  type OutputAt,
  type PatternOf,
  type PatternsAt,
  validatorsOf,
} from '../node/values/key-validators.ts'
export { VALUES_CHANNEL } from '../node/values/values.ts'
export { logFailure } from '../node/warnings/log-failure.ts'
export type { WarningEvent } from '../node/warnings/warning-event.ts'
export type { WarningCode, WarningOptions } from '../node/warnings/warnings.ts'
export { awaitAnswers, doubtOf } from './await-answers.ts'
export { ClosableEmitter } from './closable-emitter.ts'
export { Scope } from './scope.ts'
export type { StallDetector } from './stuck-work-detector.ts'
export type { Lyre }

/**
 * Keeps separate state for each node.
 * @returns a function that returns the state of a node, and creates it at the first call.
 */
export function perNode<State>(create: (lyre: Lyre) => State): (lyre: Lyre) => State {
  const states = new WeakMap<object, State>()
  return (lyre) => {
    // Key by the node's internals, so that a wrapper object gets the same state as the node that it
    // wraps.
    const node = INTERNALS.get(lyre) ?? lyre
    if (!states.has(node)) states.set(node, create(lyre))
    return states.get(node) as State
  }
}

/**
 * After a signal, a process without other work stays while its program awaits a result.
 * @returns a function that removes `isWaiting`.
 */
export function addResultWait(lyre: Lyre, isWaiting: () => boolean): () => void {
  const { resultWaits } = INTERNALS.require(lyre)
  resultWaits.add(isWaiting)
  return () => void resultWaits.delete(isWaiting)
}

/**
 * Like `lyre.values()`, but without the warning `list-incomplete`, because the library follows
 * later changes itself. It does not count as a read of the program either.
 */
export function knownValues(lyre: Lyre, key?: string): PeerValue[] {
  return INTERNALS.require(lyre).openValues().list(key)
}
export { createWarning } from '../base/warn.ts'
export type { LoopOwner } from '../node/loops/work-context.ts'
export {
  describerOf,
  heldEventsOf,
  isConnected,
  listenToOutages,
  peerChannelsOf,
  settingsOf,
  settleWaits,
  timeOf,
  wantUnseen,
  workContextOf,
} from '../node/node-internals.ts'
