// Turns the answer of a program's server into the Response of a fetch().

import type { IncomingMessage } from 'node:http'
import { brotliDecompressSync, gunzipSync, inflateRawSync, inflateSync } from 'node:zlib'
import type { Exchange } from './redirects.ts'

const WITHOUT_BODY = [204, 205, 304]
/** The low bits of the first byte of zlib's format. Some servers send its content alone. */
const ZLIB_METHOD = 8

type Decoder = (bytes: Buffer) => Buffer

/** They block, because the streams of zlib use real threads. */
const DECODERS: ReadonlyMap<string, Decoder> = new Map<string, Decoder>([
  ['gzip', gunzipSync],
  ['x-gzip', gunzipSync],
  ['br', brotliDecompressSync],
  [
    'deflate',
    (bytes) => (Number(bytes[0]) % 16 === ZLIB_METHOD ? inflateSync : inflateRawSync)(bytes),
  ],
])

export function headersOf({ headersDistinct }: IncomingMessage): [string, string][] {
  return Object.entries(headersDistinct).flatMap(([name, values = []]) =>
    values.map((value): [string, string] => [name, value]),
  )
}

/** @param firstUrl the URL before all redirects. */
export function responseOf(
  answer: IncomingMessage,
  { url, method, signal }: Exchange,
  firstUrl: string,
): Response {
  const { statusCode: status = 0, statusMessage: statusText = '' } = answer
  const body = bodyOf(answer).pipeThrough(new TransformStream(), { signal })
  const hasBody = method !== 'HEAD' && !WITHOUT_BODY.includes(status)
  if (!hasBody) answer.resume()

  const response = new Response(hasBody ? body : null, {
    status,
    statusText,
    headers: headersOf(answer),
  })
  return Object.defineProperties(response, {
    url: { value: url.split('#')[0] },
    type: { value: new URL(url).origin === new URL(firstUrl).origin ? 'basic' : 'cors' },
  })
}

/** An error of node:http, as the client of fetch() names it. */
export function asFetchCause(error: unknown): unknown {
  const { code, syscall } = Object(error)
  if (code !== 'ECONNRESET' || syscall !== undefined) return error
  return Object.assign(new Error('other side closed'), {
    name: 'SocketError',
    code: 'UND_ERR_SOCKET',
  })
}

function bodyOf(answer: IncomingMessage): ReadableStream<Uint8Array> {
  const chunks = decoded(answer)
  return new ReadableStream({
    async pull(controller) {
      const next = await chunks.next().catch((error) => {
        throw new TypeError('terminated', { cause: asFetchCause(error) })
      })
      if (next.done) controller.close()
      else controller.enqueue(new Uint8Array(next.value))
    },
    cancel: () => void answer.destroy(),
  })
}

async function* decoded(answer: IncomingMessage): AsyncGenerator<Buffer> {
  const codings = String(answer.headers['content-encoding']).toLowerCase().split(',').reverse()
  const decoders = codings.flatMap((coding) => DECODERS.get(coding.trim()) ?? [])
  if (decoders.length < codings.length) return yield* answer

  const bytes: Buffer = Buffer.concat(await answer.toArray())
  if (bytes.length > 0) yield decoders.reduce((coded, decode) => decode(coded), bytes)
}
