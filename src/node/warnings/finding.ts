// The type of a finding: one result of diagnosing why a node does or does not find peers.

/**
 * How bad a finding is. `problem`: it keeps peers away. `warning`: it may be why there are no
 * peers. `note`: it does no harm.
 */
export type Severity = 'problem' | 'warning' | 'note' | 'ok'

/** The codes of all findings. docs/reference/codes.md leads to each. */
export type FindingCode =
  | 'no-interface'
  | 'interface-used'
  | 'interface-skipped'
  | 'interfaces-unlisted'
  | 'inbox-failed'
  | 'no-neighbours'
  | 'only-virtual'
  | 'only-link-local'
  | 'only-loopback'
  | 'beacons-off'
  | 'send-failed'
  | 'own-beacons-missing'
  | 'only-own-beacons'
  | 'fell-silent'
  | 'beacons-heard'
  | 'curve-neighbours'
  | 'open-neighbours'
  | 'other-key'
  | 'other-version'
  | 'foreign-network'
  | 'neighbours-elsewhere'
  | 'duplicate-uuid'
  | 'noise'
  | 'hub-unreachable'
  | 'hub-alone'
  | 'gossip-leads-nowhere'
  | 'hub-connected'
  | 'seed-unreachable'
  | 'state-unwritten'
  | 'state-copied'
  | 'mdns-closed'
  | 'mdns-own-missing'
  | 'mdns-other-network'
  | 'mdns-alone'
  | 'mdns-heard'
  | 'scan-refused'
  | 'scan-unfinished'
  | 'scan-done'
  | 'files-exhausted'
  | 'peer-unreachable'
  | 'inbound-blocked'
  | 'one-way'
  | 'device-refused'
  | 'malformed-messages'
  | 'peers-there'
  | 'only-local-peers'

/** Something that affects whether a node finds peers. */
export interface Finding {
  readonly code: FindingCode
  readonly severity: Severity
  /**
   * What was observed. The text can contain names from peers: remove control characters before you
   * print it.
   */
  readonly seen: string
  /** What the observation means. Empty if the severity is `ok`. */
  readonly why: string
  /** The remedy. Empty if the severity is `ok`. */
  readonly remedy: string
}
