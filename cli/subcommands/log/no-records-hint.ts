// Explains why a collector gets no records, from what it knows about its peers.

import { sorted } from '../../../src/base/sort-order.ts'
import { listNames, sanitize } from '../../../src/base/wording.ts'
import type { Collector } from '../../../src/index.ts'
import type { Network } from '../../shared/process-io.ts'

/** After this time without a peer or without a record, `lyre log` prints possible reasons. */
export const ALONE_MS = 5_000

/**
 * Calls `explain` if no record arrives within ALONE_MS of the first peer. Without peers, the node
 * itself warns.
 * @returns a function that cancels the timer, which would otherwise keep the process alive.
 */
export function explainSilence(
  collector: Collector,
  network: Network,
  explain: (text: string) => void,
): () => void {
  const { lyre } = collector
  const check = () => {
    const text = describeSilence(collector)
    if (text !== undefined) explain(text)
  }
  let cancel = () => {}
  const wait = () => {
    cancel = network.schedule(ALONE_MS, check)
  }
  if (lyre?.peers().length === 0) lyre.once('enter', wait)
  else wait()
  return () => {
    lyre?.off('enter', wait)
    cancel()
  }
}

/** @returns undefined if another node has sent a record. */
function describeSilence(collector: Collector): string | undefined {
  const { lyre, level } = collector
  const { nodes = [], endpoints = [] } = collector.diagnostics() ?? {}
  const logging = nodes.filter(({ uuid }) => uuid !== lyre?.uuid)
  if (logging.some(({ records }) => records > 0)) return undefined

  const peers = lyre?.peers() ?? []
  const collectors = peers.filter(({ headers }) => 'X-ZRELOG' in headers)
  const mute = peers.filter(
    (peer) => !collectors.includes(peer) && !logging.some(({ uuid }) => uuid === peer.uuid),
  )

  const sentences = ['no node sends logs yet']
  if (logging.length > 0) {
    sentences.push(
      `Logging is on at ${namesOf(logging)}, but no record of level ${level} or above has come`,
    )
  }
  if (mute.length > 0 || logging.length === 0) {
    sentences.push(
      `If logging is off at ${namesOf(mute) || 'your nodes'}, start them with --log-level info, or createLyre({ log: { level: 'info' } })`,
      `Programs that log as in the ZeroMQ guide connect to ${endpoints.join(', ')}, which a firewall may block; choose an open port with --listen`,
    )
  }

  return sentences.join('. ')
}

function namesOf(nodes: readonly { readonly name: string }[]): string {
  return nodes.length === 0 ? '' : listNames(sorted(nodes.map(({ name }) => sanitize(name))))
}
