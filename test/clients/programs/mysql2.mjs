import { createPool } from 'mysql2/promise'
import { askEachSecond } from './answers.mjs'

const pool = createPool({ host: 'server', user: 'ada' })
askEachSecond(async () => {
  const [rows] = await pool.query('select answer')
  return rows[0].answer
})
