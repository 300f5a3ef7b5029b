import { type DataReport, wholeProblem } from '../../../src/agents/base/agent.ts'
import { withFix } from '../../../src/common/advice.ts'

/** The problems of a report as people read them. */
export const said = ({ problems }: Pick<DataReport, 'problems'>): string[] => problems.map(wholeProblem).map(withFix)
