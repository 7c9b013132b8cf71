// Finishes the replacement of a device after its pairing.

import type { ProcessIo } from '../../shared/process-io.ts'
import type { ListSettings } from '../device-list/flags.ts'
import { report, visitDevices } from '../device-list/list-change.ts'
import { reviewMaps } from '../map/unauthorized-entries.ts'

/**
 * Propagates the revocation of the replaced key, and re-signs the map entries that the key had
 * signed.
 * @returns the exit code.
 */
export function finishReplacement(
  settings: ListSettings,
  io: ProcessIo,
  name: string,
): Promise<number> {
  return visitDevices(settings, io, async (context) => {
    const done = `The former key of ${name} is revoked.`
    const code = await report(context, context.list.spread(context.waiting), {
      done,
      reply: 'replace',
    })
    return Math.max(code, await reviewMaps(context, { prompts: undefined }))
  })
}
