/** Runs before each test file, and gives fast-check the seed of all tests. Left alone, it takes a new one from the clock. */
import * as fc from 'fast-check'
import { seed } from './seed.ts'

fc.configureGlobal({ seed })
