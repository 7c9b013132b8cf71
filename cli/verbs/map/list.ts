// `lyre map list`: lists the maps that peers have open.

import { listMaps } from '../../../src/libraries/maps/index.ts'
import { LOOK_MS, withJson, withName, withNetwork, withWait } from '../../shared/flags.ts'
import { reportEmpty } from '../../shared/peer-flags.ts'
import type { Surroundings } from '../../shared/surroundings.ts'
import type { Verb } from '../../shared/verb.ts'
import { listNames } from '../../shared/words.ts'
import { clean } from '../../terminal/controls.ts'
import { tableOf } from '../../terminal/table.ts'
import { PREFIX, type SearchSettings, visitMaps, withoutState } from './holders.ts'

/** Adds the flags of `lyre map list`, and what it does. */
export function declareList(verb: Verb): void {
  withWait(verb, 'how long to look', { ms: LOOK_MS, prefix: PREFIX })
  withNetwork(withJson(withName(verb))).addHelpText('after', '\nExample:\n  lyre map list')
  verb.performs(list)
}

function list(settings: SearchSettings, surroundings: Surroundings): Promise<number> {
  return visitMaps(withoutState(settings), surroundings, async (stage) => {
    await stage.pause(settings.wait)
    const maps = listMaps(stage.lyre)
    stage.tell({ reply: 'maps', maps: maps.map(({ name, nodes }) => ({ map: name, nodes })) })
    const rows = maps.map(({ name, nodes }) => [clean(name), clean(listNames(nodes))])
    if (rows.length > 0) stage.say(tableOf(['MAP', 'NODES'], rows))
    else reportEmpty(stage, {}, 'has a map open')
    return 0
  })
}
