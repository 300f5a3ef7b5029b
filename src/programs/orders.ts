/** The commands of commands.ts that give orders. They have a small bundle of their own, because clients may wait for them. */
import { type CommandList, runCommand } from '../cli/frame/program.ts'
import { addFence } from '../cli/orders/fenceCommands.ts'
import { addOrders } from '../cli/orders/orderCommands.ts'
import { addSuspensions } from '../cli/orders/suspensionCommands.ts'
import { addReload } from '../cli/reload/command.ts'
import { addMysql } from '../features/mysql/commands.ts'
import type { Terminal } from '../system/terminal.ts'

export const orders: CommandList = { Orders: [addOrders, addSuspensions, addFence, addReload, addMysql] }

export const order = (args: readonly string[], terminal: Terminal): Promise<number> =>
  runCommand(orders, args, terminal)
