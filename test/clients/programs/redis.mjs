import { createClient } from 'redis'
import { askEachSecond } from './answers.mjs'

const client = createClient({ url: 'redis://server' }).on('error', console.error)
await client.connect()
askEachSecond(() => client.get('answer'))
