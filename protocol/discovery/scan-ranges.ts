// The subnets and the ports of scans, which a node has to know even if it does not scan.
// Spec: scan.md.

import { isIpv4 } from '../base/addresses.ts'

/** The shortest prefix of a subnet that is scanned. */
export const SCAN_BITS_MIN = 22
/** The UDP ports from which scans come (scan.md 3.1). */
export const SCAN_PORTS = { from: 25_670, to: 25_797 } as const

/**
 * Whether the subnet of an address is small enough for a scan (scan.md 2.2).
 * @param bits the length of its prefix.
 */
export function isScannable(address: string, bits: number): boolean {
  return isIpv4(address) && bits >= SCAN_BITS_MIN
}

/**
 * Whether a beacon from this UDP port is part of a scan. Answers, and the broadcasts of C Zyre,
 * come from the beacon port, which may be one of those for scans.
 */
export function isScanPort(port: number, beaconPort: number): boolean {
  return port >= SCAN_PORTS.from && port <= SCAN_PORTS.to && port !== beaconPort
}
