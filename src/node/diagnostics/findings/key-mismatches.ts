// Findings about nodes that cannot talk with this one because only one of them encrypts, or because
// they have different keys.

import type { OutsiderKind } from '../../security/membership.ts'
import type { Finding, Severity } from '../../warnings/finding.ts'
import type { Evidence } from './evidence.ts'

const ADVICE: Readonly<Record<OutsiderKind, Pick<Finding, 'code' | 'why' | 'remedy'>>> = {
  open: {
    code: 'open-neighbours',
    why: 'this node is in a sealed network, and talks only with nodes that have its key',
    remedy: 'if that machine belongs to you, let it in: lyre pair here, lyre pair --join there',
  },
  sealed: {
    code: 'curve-neighbours',
    why: 'this node does not have the key of their network',
    remedy:
      'get the key: lyre pair on one of their machines, lyre pair --join here; or use another port than they do (beaconPort, --port)',
  },
  'other-key': {
    code: 'other-key',
    why: 'they are in another sealed network, or one side got a new key and the other did not',
    remedy:
      'if that machine belongs to you, pair again: lyre pair on the machine with the newer key, lyre pair --join on the other one; then restart its programs',
  },
}

/**
 * The finding for a node that the network key keeps out.
 * @param seen the observation that revealed that node.
 */
export function ofOutsider(
  kind: OutsiderKind,
  { seen, severity }: { readonly seen: string; readonly severity: Severity },
): Finding {
  return { severity, seen, ...ADVICE[kind] }
}

/**
 * Connections that failed because of the network key. They are left out if beacons already show the
 * same cause.
 */
export function ofRefusedKeys({ keyMismatchCount: count = 0, beacon }: Evidence): Finding[] {
  if (count === 0 || (beacon?.heard.secure ?? 0) > 0) return []
  const seen = `${count} connections were refused because the other node has another network key`
  return [ofOutsider('other-key', { seen, severity: 'note' })]
}
