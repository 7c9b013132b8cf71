import { Redis } from 'ioredis'
import { askEachSecond } from './answers.mjs'

const client = new Redis('redis://server').on('error', console.error)
askEachSecond(() => client.get('answer'))
