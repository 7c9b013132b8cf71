import type { Simulation } from '../../sim/index.ts'
import type { Host, Stream, StreamHandlers } from '../../src/host/host.ts'

/** One connection that sends bytes, and what has become of it. */
export interface Transfer {
  readonly stream: Stream
  receivedBytes: number
  /** When the newest bytes arrived. */
  receivedAt: number
  /** Why the dialling side was closed. */
  reason?: string
}

const IGNORED: StreamHandlers = { open() {}, receive() {}, drain() {}, close() {} }

/** Opens a port of `receiver`, dials it from `sender` at `address`, and sends `bytes` bytes. */
export async function transfer(
  simulation: Simulation,
  { sender, receiver, address }: { sender: Host; receiver: Host; address: string },
  bytes: number,
): Promise<Transfer> {
  const receive = ({ length }: Uint8Array): void => {
    result.receivedBytes += length
    result.receivedAt = simulation.now
  }
  const close = (reason: string): void => {
    result.reason = reason
  }

  const at = { address: '0.0.0.0', port: 0 }
  const { port } = await receiver.streams.listen(at, () => ({ ...IGNORED, receive }))
  const stream = sender.streams.connect({ address, port }, { ...IGNORED, close })
  const result: Transfer = { stream, receivedBytes: 0, receivedAt: 0 }
  stream.write(new Uint8Array(bytes))
  return result
}
