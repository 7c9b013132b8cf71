// Asks the ZAP handler of a context about one peer, as a DEALER that counts as no socket.
// Spec: zap.md 2.

import {
  decodeZapReply,
  encodeZapRequest,
  ZAP_NAME,
  type ZapRequest,
  type ZapVerdict,
} from '../../../../protocol/security/zap.ts'
import { createPattern } from '../../../../protocol/sockets/sockets.ts'
import { SOCKET_SETTINGS } from './options.ts'
import type { ContextState, Endpoint, Transport } from './types.ts'

/**
 * Sends one ZAP request, and calls back asynchronously, at most once.
 * @returns a function that cancels the request.
 */
export function askHandler(
  context: ContextState,
  request: ZapRequest,
  answer: (verdict: ZapVerdict) => void,
): () => void {
  const inproc = context.transports.get('inproc') as Transport
  let endpoint: Endpoint | undefined
  let isOver = false

  const giveUp = (): void => {
    isOver = true
    endpoint?.close()
    endpoint = undefined
  }
  const finish = (verdict: ZapVerdict): void => {
    if (isOver) return
    giveUp()
    answer(verdict)
  }

  const readReply = (): void => {
    const reply = pattern.receive()
    if (reply !== undefined) finish(decodeZapReply(reply))
  }
  const change = (): void => void Promise.resolve().then(readReply)
  const pattern = createPattern('DEALER', SOCKET_SETTINGS, { change, dismiss: () => {} })

  void Promise.resolve(inproc.isBound?.(ZAP_NAME)).then((isBound) => {
    if (!isBound) finish('NO_HANDLER')
    if (isOver) return
    endpoint = inproc.connect(ZAP_NAME, {
      context,
      type: 'DEALER',
      pattern,
      settings: SOCKET_SETTINGS,
      lingerMs: () => 0,
      secure: (mechanism) => ({ mechanism }),
      report: () => {},
      handleLatePeer: () => {},
      handleInput: () => {},
      warn: context.host.warn,
    })
    pattern.send(encodeZapRequest(request))
  })

  return giveUp
}
