// src/controller.ts
import { startLyre } from 'lyre'
import { runPorchLight } from './porch-light.ts'
import { network } from './shared.ts'

const state = 'state/controller' // a folder for what the node has to remember
const lyre = await startLyre({ name: 'controller', want: 'lux', state, ...network })
await runPorchLight(lyre)
console.log('ready')
