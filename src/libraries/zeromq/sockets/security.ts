// Chooses the mechanism of a connection from the options of its socket.
// Spec: zap.md.

import type { Ciphers } from '../../../../protocol/security/ciphers.ts'
import { PlainClient, PlainServer } from '../../../../protocol/security/plain.ts'
import { ZapMechanism, zapUse } from '../../../../protocol/security/zap.ts'
import { SocketError } from '../../../../protocol/sockets/errors.ts'
import type { Mechanism } from '../../../../protocol/zmtp/mechanism.ts'
import type { SocketHost } from '../../../host/socket-host.ts'
import type { SocketSettings } from './options.ts'
import type { ContextState, EndpointOwner, Handshake } from './types.ts'
import { askHandler } from './zap-client.ts'

type Settings = Readonly<SocketSettings>
type Credentials = () => readonly Uint8Array[] | undefined

const NO_DOMAIN =
  'A socket with zapEnforceDomain but no zapDomain asks no ZAP handler, and admits every client. Set zapDomain.'

const loadedCiphers = new WeakMap<SocketHost, Promise<Ciphers>>()

/**
 * Warns of options that protect less than they seem to. Without a secret key, libzmq uses zeros,
 * which everybody knows. We use a random key.
 * @throws SocketError if a client knows no server.
 */
export function checkKeys({ settings, context }: EndpointOwner): void {
  if (settings.zapEnforceDomain && settings.zapDomain.length === 0) {
    if (settings.mechanism !== 'PLAIN') context.host.warn(NO_DOMAIN)
  }
  if (settings.mechanism !== 'CURVE') return
  if (settings.curveSecretKey.length === 0) {
    context.host.warn('A socket with CURVE has a key that no peer knows. Set curveSecretKey.')
  }
  if (!settings.isServer && settings.curveServerKey.length === 0) {
    throw new SocketError('EINVAL', 'CURVE needs the option curveServer or curveServerKey')
  }
}

/** See `EndpointOwner.secure()`. */
export function secure(
  inner: Mechanism,
  settings: Settings,
  context: ContextState,
): Handshake | Promise<Handshake> {
  if (settings.mechanism === 'CURVE') return secureWithCurve(inner, settings, context)
  if (settings.mechanism === 'NULL') return withZap(inner, () => [], settings, context)
  if (!settings.isServer) {
    return { mechanism: new PlainClient(inner, settings.plainUsername, settings.plainPassword) }
  }
  const server = new PlainServer(inner)
  return withZap(server, () => server.credentials, settings, context)
}

async function secureWithCurve(
  inner: Mechanism,
  settings: Settings,
  context: ContextState,
): Promise<Handshake> {
  const { host } = context
  const loading = loadedCiphers.get(host) ?? host.ciphers()
  loadedCiphers.set(host, loading)
  const ciphers = await loading
  const { CurveClient, CurveServer } = await import('../../../../protocol/security/curve.ts')

  const { curveSecretKey: secretKey } = settings
  const keyPair = secretKey.length > 0 ? ciphers.keyPairOf(secretKey) : ciphers.createKeyPair()
  const shared = { ciphers, inner, allocate: host.allocate }
  if (!settings.isServer) {
    const serverKey = settings.curveServerKey
    return { mechanism: new CurveClient({ ...shared, keyPair, serverKey }) }
  }

  let credentials: readonly Uint8Array[] | undefined
  const clients = (key: Uint8Array): boolean => {
    credentials = [key]
    return true
  }
  const server = new CurveServer({ ...shared, keyPairs: [keyPair], clients })
  return withZap(server, () => credentials, settings, context)
}

function withZap(
  inner: Mechanism,
  credentialsOf: Credentials,
  { zapDomain: domain, zapEnforceDomain: enforcesDomain, routingId: identity }: Settings,
  context: ContextState,
): Handshake {
  const use = zapUse(inner.name, { hasDomain: domain.length > 0, enforcesDomain })
  if (use === 'none') return { mechanism: inner }
  const mechanism = new ZapMechanism(inner, credentialsOf)
  return {
    mechanism,
    zap: {
      mechanism,
      ask: (credentials, address, answer) =>
        askHandler(
          context,
          { domain, address, identity, mechanism: inner.name, credentials },
          (verdict) => answer(verdict === 'NO_HANDLER' && use === 'optional' ? '200' : verdict),
        ),
    },
  }
}
