/**
 * What the programs of the benchmark `sockets` do, in JavaScript, Python and C alike. Each is
 * started with the arguments of `argumentsOf()`, and prints `ready`; one that binds adds its
 * address. Then it obeys two words:
 *
 * - `run COUNT` handles that many messages, and prints `done`. A REQ adds the median duration as
 *   `p50Us`.
 * - `used` prints `used` with `cpuMs`, the processor time of all its threads since the start.
 */

/**
 * PULL and REP bind, PUSH and REQ connect. `threads` is a PUSH with a PULL in a worker thread, and
 * only for JavaScript.
 */
export type Role = 'pull' | 'push' | 'rep' | 'req' | 'threads'

export interface SocketTask {
  readonly role: Role
  readonly bytes: number
  readonly address: string
  /** The CURVE keys of both sides, in Z85. Empty without encryption. */
  readonly publicKey: string
  readonly secretKey: string
}

export function argumentsOf({ role, bytes, address, publicKey, secretKey }: SocketTask): string[] {
  return [role, String(bytes), address, publicKey, secretKey]
}

export function taskOf(args: readonly string[]): SocketTask {
  const [role, bytes, address = '', publicKey = '', secretKey = ''] = args
  return { role: role as Role, bytes: Number(bytes), address, publicKey, secretKey }
}
