/** The commands of `tandem`. Each defines itself in its folder. */

import type { Command } from 'commander'
import { addAgents } from '../cli/agent/commands.ts'
import { addCheck } from '../cli/check/commands.ts'
import { type CommandList, commandTree, runCommand } from '../cli/frame/program.ts'
import { addFence } from '../cli/orders/fenceCommands.ts'
import { addOrders } from '../cli/orders/orderCommands.ts'
import { addSuspensions } from '../cli/orders/suspensionCommands.ts'
import { addReload } from '../cli/reload/command.ts'
import { addStatus } from '../cli/status/command.ts'
import { addAlerts } from '../features/alerts/command.ts'
import { addDrill } from '../features/drill/command.ts'
import { addHistory } from '../features/history/commands.ts'
import { addKeep } from '../features/keep/commands.ts'
import { addMysql } from '../features/mysql/commands.ts'
import { addPage } from '../features/page/command.ts'
import { addSimulate } from '../features/simulate/command.ts'
import { addTiming } from '../features/timing/command.ts'
import type { Terminal } from '../system/terminal.ts'
import { addAdd } from '../tools/add/command.ts'
import { addChanges } from '../tools/change/commands.ts'
import { addClose } from '../tools/close/command.ts'
import { addExport } from '../tools/export/command.ts'
import { addImport } from '../tools/import/command.ts'
import { addMigrate } from '../tools/migrate/commands.ts'
import { addPatch } from '../tools/patch/command.ts'
import { addSetup } from '../tools/setup/command.ts'
import { addSync } from '../tools/sync/command.ts'

const list: CommandList = {
  'Getting started': [addSetup, addAdd, addMigrate, addImport],
  Status: [addStatus, addHistory, addPage],
  Groups: [addOrders],
  'Fencing (STONITH)': [addFence],
  'Planned work': [addPatch, addSuspensions, addSimulate, addDrill],
  Configuration: [addCheck, addTiming, addReload, addChanges, addSync, addClose, addAlerts, addAgents, addExport],
  'Kept folders': [addKeep],
  'Replicated databases': [addMysql],
}

/** Runs `tandem` with these arguments and returns its exit code. */
export const tandem = (args: readonly string[], terminal: Terminal): Promise<number> => runCommand(list, args, terminal)

/** The whole tree of commands, for the manual pages and the completion. */
export const commands = (terminal: Terminal, finish: (code: number) => void): Command =>
  commandTree(list, terminal, finish)
