/** Asks a real server for all its settings of binary log, replication and semi-sync, and says why most cannot lose a row. */
import { execFileSync } from 'node:child_process'
import { product } from './products.ts'
import type { Server } from './server.ts'

const inName =
  /binlog|log_bin|repl(?!ace)|slave|master|(?<!re)source|relay|gtid|rpl|semi_?sync|server_u?u?id|^sync_|flush_log|read_only|^init_connect|^default_storage_engine/
const inHelp = /binlog|binary log|replica|slave|relay|semi.?sync/i

/** One name for a setting: newer servers say source and replica where older ones say master and slave. */
export const usualName = (name: string): string =>
  name.toLowerCase().replaceAll('-', '_').replace('master', 'source').replace('slave', 'replica')

/** The variables, the options of the program, and the options of the statements CHANGE ..., the last in capitals. */
export async function settingsOf(server: Server): Promise<string[]> {
  const help = execFileSync(product().daemon, [`--defaults-file=${server.dir}/my.cnf`, '--help', '--verbose'], {
    encoding: 'utf8',
    stdio: 'pipe',
  })
  const options = help.split(/\n(?= {2}-)/).flatMap(block => {
    const name = /^ {2}(?:-\w, )?--([\w-]+)/.exec(block)?.[1]?.replaceAll('-', '_')
    const text = block.split('\n\n')[0]!.replace(/\s+/g, ' ')
    return name !== undefined && (inName.test(name) || inHelp.test(text)) ? [name] : []
  })
  const column = (query: string): Promise<string[]> =>
    server.root(async session => (await session.query(query)).map(row => String(Object.values(row)[0])))
  const variables = (await column('SHOW VARIABLES')).filter(name => inName.test(name))
  // The manual in the server may be older than its parser, so the words of the parser count too.
  const pages = await column(
    "SELECT description FROM mysql.help_topic WHERE name REGEXP '^CHANGE (MASTER|REPLICATION)'",
  )
  const clauses = [
    ...pages.flatMap(page => page.match(/\b[A-Z_]+(?= = )/g) ?? []),
    ...(await column('SELECT WORD FROM information_schema.KEYWORDS')).filter(word =>
      /^(MASTER|SOURCE|RELAY_LOG|REPLICATE)_|_IDS$/.test(word),
    ),
  ]
  for (const [what, found] of Object.entries({ options, variables, pages, clauses }))
    if (found.length === 0) throw new Error(`the server names no ${what}`)
  const names = [...options, ...variables].map(usualName)
  return [...new Set([...names, ...clauses.map(word => usualName(word).toUpperCase())])].sort()
}

/** Each reason, with the settings for which it holds. No patterns: a setting that a new server brings must be judged. */
const reasons: Readonly<Record<string, string>> = {
  'the server reports it, and nobody can set it': `
    gtid_binlog_pos gtid_current_pos gtid_executed gtid_owned last_gtid log_bin_basename relay_log_basename server_uid
    version_source_revision`,
  'a word of the parser that is no option of a statement': 'SOURCE_GTID_POS SOURCE_SERVER_ID',
  'has to do with replication only by a word in its name or help': `
    binlog_rotate_encryption_source_key_at_startup innodb_read_only_compressed keyring_migration_source
    mysqlx_document_id_unique_prefix sync_frm tmpdir`,
  'changes only what is logged or shown to people': `
    log_disabled_statements log_slow_disabled_statements log_slow_replica_statements log_statements_unsafe_for_binlog
    report_host report_password report_port report_user rpl_semi_sync_replica_trace_level
    rpl_semi_sync_source_trace_level session_track_gtids show_replica_auth_info terminology_use_previous`,
  'says where a file or record is kept, not what is in it': `
    gtid_pos_auto_engines log_basename log_bin_index log_tc relay_log relay_log_index relay_log_info_file
    relay_log_info_repository replica_load_tmpdir source_info_file source_info_repository`,
  'encrypts files on the disk; the same events are sent': 'binlog_encryption encrypt_binlog encrypt_tmp_files',
  'sizes a buffer, an index or a batch; the same events are written and applied': `
    binlog_cache_size binlog_file_cache_size binlog_gtid_index binlog_gtid_index_page_size binlog_gtid_index_span_min
    binlog_max_flush_queue_time binlog_optimize_thread_scheduling binlog_row_event_max_size binlog_stmt_cache_size
    binlog_transaction_compression_level_zstd binlog_transaction_dependency_history_size gtid_cleanup_batch_size
    gtid_executed_compression_period log_bin_compress_min_len replica_checkpoint_group replica_checkpoint_period
    replica_parallel_max_queued replica_pending_jobs_size_max replication_optimize_for_static_plugin_config rpl_read_size
    transaction_alloc_block_size transaction_prealloc_size SOURCE_ZSTD_COMPRESSION_LEVEL`,
  'the client gets an error, so nothing is confirmed': `
    enforce_gtid_consistency innodb_read_only max_binlog_cache_size max_binlog_stmt_cache_size transaction_read_only
    tx_read_only`,
  'decides whether and when the replica connects; Tandem promises nothing for one that does not receive': `
    GET_SOURCE_PUBLIC_KEY NETWORK_NAMESPACE SOURCE_BIND SOURCE_CONNECT_RETRY SOURCE_PASSWORD SOURCE_PUBLIC_KEY_PATH
    SOURCE_RETRY_COUNT SOURCE_SSL SOURCE_SSL_CA SOURCE_SSL_CAPATH SOURCE_SSL_CERT SOURCE_SSL_CIPHER SOURCE_SSL_CRL
    SOURCE_SSL_CRLPATH SOURCE_SSL_KEY SOURCE_SSL_VERIFY_SERVER_CERT SOURCE_TLS_CIPHERSUITES SOURCE_TLS_VERSION SOURCE_USER
    source_retry_count`,
  'names the source; Tandem promises nothing for a replica of another server than the primary': `
    SOURCE_CONNECTION_AUTO_FAILOVER SOURCE_HOST SOURCE_PORT default_source_connection`,
  'decides when a thread tries again or gives up; one that gives up stops with an error, which Tandem sees': `
    replica_abort_blocking_timeout replica_max_statement_time replica_transaction_retries replica_transaction_retry_errors
    replica_transaction_retry_interval rpl_semi_sync_replica_kill_conn_timeout rpl_stop_replica_timeout`,
  'for tests of the server: it breaks off or halts replication, and no position passes a missing event': `
    abort_replica_event_count debug_abort_replica_event_count debug_disconnect_replica_event_count
    debug_max_binlog_dump_events debug_sporadic_binlog_dump_fail disconnect_replica_event_count max_binlog_dump_events
    sporadic_binlog_dump_fail`,
  'removes old binary logs; a replica that still needs one stops with the error 1236': `
    binlog_expire_logs_auto_purge binlog_space_limit expire_logs_days max_binlog_total_size
    replica_connections_needed_for_purge`,
  'acts when that server itself starts again; Tandem then compares its transactions anew': `
    binlog_gtid_simple_recovery init_rpl_role skip_replica_start`,
  'matters only if statements are logged instead of rows, which is played as binlog_format': `
    binlog_direct_non_transactional_updates log_bin_trust_function_creators secure_timestamp sysdate_is_now`,
  'the server refuses it together with GTIDs, or with the value that the other settings need': `
    ASSIGN_GTIDS_TO_ANONYMOUS_TRANSACTIONS transaction_write_set_extraction`,
  'Tandem sets it for a former primary, whose transactions it has compared before': 'SOURCE_DEMOTE_TO_REPLICA',
  'loads the plugin; without it semi-sync is off, which is played as rpl_semi_sync_replica_enabled': `
    rpl_semi_sync_replica rpl_semi_sync_source`,
  'a privileged session sets it for itself, to replay a log or to keep its own writes on one server': `
    gtid_seq_no pseudo_replica_mode sql_log_bin`,
  'changes only with a restart, and a replica stops with an error if its source has the same': 'server_uuid',
  'acts only in the memcached plugin': 'innodb_api_enable_binlog',
  'acts only in Group Replication, which has no place in a pair': 'group_replication_consistency',
  'acts only in a Galera cluster, which has no place in a pair': `
    wsrep_forced_binlog_format wsrep_gtid_domain_id wsrep_gtid_mode wsrep_gtid_seq_no wsrep_ignore_apply_errors wsrep_mode
    wsrep_mysql_replication_bundle wsrep_on wsrep_provider wsrep_replica_fk_checks wsrep_replica_threads wsrep_replica_uk_checks
    wsrep_restart_replica wsrep_sr_store wsrep_trx_fragment_size wsrep_trx_fragment_unit`,
  'acts only in NDB Cluster, which has no place in a pair': `
    ndb_applier_allow_skip_epoch ndb_clear_apply_status ndb_fully_replicated ndb_log_apply_status ndb_log_bin
    ndb_log_binlog_index ndb_log_cache_size ndb_log_orig ndb_log_purge_rate ndb_log_row_slice_count
    ndb_log_transaction_compression ndb_log_transaction_compression_level_zstd ndb_log_transaction_dependency
    ndb_log_transaction_id ndb_log_update_as_write ndb_log_update_minimal ndb_log_updated_only ndb_read_backup
    ndb_replica_batch_size ndb_replica_blob_write_batch_bytes ndb_replica_conflict_role
    ndb_report_thresh_binlog_epoch_slip ndb_report_thresh_binlog_mem_usage ndb_schema_dist_lock_wait_timeout
    replica_allow_batching server_id_bits`,
}

export const harmless: readonly string[] = Object.values(reasons).flatMap(names => names.trim().split(/\s+/))
