// Findings about the option `scan`.

import { isTooLarge, SCAN_REMEDY } from '../../discovery/scan-limit.ts'
import type { ChosenInterface } from '../../node-addresses.ts'
import type { Finding } from '../../warnings/finding.ts'
import type { Evidence } from './evidence.ts'
import { hasNoNeighbours } from './interfaces.ts'
import { isCutOff } from './peer-locality.ts'
import { fine } from './text-helpers.ts'

/** One finding for each subnet of a node that scans. */
export function ofScan(evidence: Evidence): Finding[] {
  const { scan } = evidence
  const isAlone = isCutOff(evidence)
  return (scan ?? []).map(({ name, network, refusal, addresses, reached, rounds }): Finding => {
    if (refusal !== null) {
      return {
        code: 'scan-refused',
        severity: isAlone ? 'warning' : 'note',
        seen: refusal,
        why: 'this node finds others there only if broadcasts pass, or if they scan',
        remedy: SCAN_REMEDY,
      }
    }

    const where = `addresses of ${network} on ${name}`
    if (rounds > 0 || addresses === 0)
      return fine('scan-done', `the scan has reached all ${addresses} ${where}`)
    return {
      code: 'scan-unfinished',
      severity: isAlone ? 'warning' : 'note',
      seen: `the scan has reached ${reached} of ${addresses} ${where}`,
      why: 'a scan is slow on purpose, and nodes at the other addresses are not found yet',
      remedy: 'wait longer (--wait 1m)',
    }
  })
}

/** Whether a scan could find nodes on one of these interfaces, and the node does not scan yet. */
export function couldScan({ scan }: Evidence, chosen: readonly ChosenInterface[]): boolean {
  return !scan && chosen.some((each) => !isTooLarge(each) && !hasNoNeighbours(each))
}
