// The command topics of a device, as the methods of its proxy.
// Spec: devices.md.

import {
  countLevels,
  type Level,
  withKeys,
  withNode,
} from '../../../../protocol/mqtt/device-patterns.ts'
import { encodeCommand } from '../../../../protocol/mqtt/devices.ts'
import { CallError, callContext, defineService, serve } from '../../services/index.ts'
import type { Session } from '../session.ts'
import { sitesShowing } from './local-duplicates.ts'
import type { ProxyNode } from './proxy-node.ts'

type Handler = (...args: unknown[]) => Promise<void>

/**
 * Serves a device's command topics as methods. The service is named after the proxy, so that a call
 * without `peer` cannot reach another device (devices.md 4.1).
 */
export function serveCommands(session: Session, proxy: ProxyNode, node: string): void {
  const methods: [string, Handler][] = []
  for (const rule of session.settings.devices) {
    if (rule.role !== 'command') continue
    const levels = withNode(rule.levels, node)
    if (levels === undefined) continue
    methods.push([rule.method, (...args) => send(session, proxy.name, levels, args)])
  }
  if (methods.length === 0) return
  const handlers = Object.fromEntries(methods)
  // Errors go to the caller, so they are not reported here too.
  serve(proxy.lyre, defineService<typeof handlers>(proxy.name), handlers, { onError() {} })
}

async function send(
  session: Session,
  name: string,
  levels: readonly Level[],
  args: readonly unknown[],
): Promise<void> {
  const keyCount = countLevels(levels, 'key')
  if (args.length !== keyCount + 1 && args.length + keyCount > 0) {
    const keys = keyCount > 0 ? 'an argument for each {key} of its topic, and then ' : ''
    throw new CallError('arguments', `it takes ${keys}one argument for the payload`)
  }
  const keys = args.slice(0, keyCount).map((key) => (isKey(key) ? String(key) : ''))
  const topic = withKeys(levels, keys)
  if (topic === undefined) {
    const text =
      'a key has to be a level of a topic without + and #, and no command goes below $ or lyre/'
    throw new CallError('arguments', text)
  }
  const payload = payloadOf(args[keyCount])
  checkUnique(session, name)
  await session.deliver(topic, { payload }, callContext().signal)
}

function isKey(key: unknown): boolean {
  return typeof key === 'string' || Number.isSafeInteger(key)
}

function payloadOf(argument: unknown): Uint8Array {
  try {
    return encodeCommand(argument)
  } catch (error) {
    throw new CallError('arguments', `the payload cannot be sent: ${(error as Error).message}`)
  }
}

/**
 * @throws CallError if another site's bridge shows a device with the same name, because a call by
 *   name could then reach either.
 */
function checkUnique({ lyre, settings }: Session, name: string): void {
  for (const site of sitesShowing(lyre, name)) {
    if (site === settings.site) continue
    const text = `the sites ${settings.site} and ${site} both show ${name} here: rename one device, or leave it out with deviceIgnore (--device-ignore)`
    throw new CallError('ambiguous', text)
  }
}
