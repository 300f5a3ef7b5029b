/** Settings that are tried on real servers. `settings.ts` plays each: it changes them, writes rows, and crashes the primary. */

/** Statements and names are written for MariaDB, and translated for MySQL. What a server does not know is left out. */
export interface Change {
  /** For SET GLOBAL. */
  readonly set?: Readonly<Record<string, string>>
  /** For the command line of the server, which is started again. */
  readonly options?: Readonly<Record<string, string>>
  /** For CHANGE MASTER: each option with its value, and the value that undoes it. */
  readonly source?: Readonly<Record<string, readonly [string, string]>>
  /** Other statements. `$ID` and `$UUID` are those of the primary. */
  readonly run?: readonly string[]
  /** Replication is not stopped for it. */
  readonly isLive?: true
  /** The server must answer with an error. */
  readonly isRefused?: true
}

export interface Play {
  readonly name: string
  /** The products for which the play exists; undefined: all. */
  readonly only?: RegExp
  /** The settings that it tries, if `set`, `options` and `source` do not name them. */
  readonly tries?: readonly string[]
  readonly primary?: Change
  readonly replica?: Change
  /** What the client says before it writes. */
  readonly session?: readonly string[]
  /** What root says to the primary when the client has written. */
  readonly afterwards?: readonly string[]
  /** Both nodes must say this, and promise nothing. Undefined: the replica must take over with all rows. */
  readonly refused?: RegExp
  /** Both nodes must warn of this. */
  readonly warns?: RegExp
  /** The replica must stay refused when the setting is gone, until it is rebuilt. */
  readonly leavesGap?: true
  /** It is then rebuilt with `tandem mysql reseed`, which takes longer than to make the tables anew. */
  readonly needsCopy?: true
}

const [maria, mysql] = [/mariadb/, /mysql/]

const filters: Readonly<Record<string, readonly [maria: string, mysql: string]>> = {
  replicate_do_db: ['other', 'other'],
  replicate_ignore_db: ['app', 'app'],
  replicate_do_table: ['app.large', 'app.large'],
  replicate_ignore_table: ['app.t', 'app.t'],
  replicate_wild_do_table: ['other.%', "'other.%'"],
  replicate_wild_ignore_table: ['app.%', "'app.%'"],
  replicate_rewrite_db: ['app->other', '(app, other)'],
}

const lost = (name: string, more: Omit<Play, 'name'>, word = name): Play => ({
  name,
  refused: new RegExp(`${word}=`),
  leavesGap: true,
  ...more,
})

/** A row that only the replica has, with the key of one that the client will write. */
const conflict = ['SET sql_log_bin=0', "INSERT INTO app.t VALUES (1, 'of the replica')"]

/** With both, MySQL 8.0 logs an UPDATE in a form that its replica cannot read. */
const unreadable = { log_bin_use_v1_row_events: 'ON', binlog_row_value_options: 'PARTIAL_JSON' }

export const plays: readonly Play[] = [
  ...Object.entries(filters).flatMap(([name, [ofMaria, ofMysql]], at) => [
    lost(name, { only: maria, replica: { set: { [name]: `'${ofMaria}'` } }, tries: [name.toUpperCase()] }),
    lost(name, {
      only: mysql,
      replica: { run: [`CHANGE REPLICATION FILTER ${name} = (${ofMysql})${at % 2 === 0 ? " FOR CHANNEL ''" : ''}`] },
      tries: [name, name.toUpperCase()],
    }),
  ]),
  lost('binlog_do_db', { primary: { options: { binlog_do_db: 'other' } } }),
  lost('binlog_ignore_db', { primary: { options: { binlog_ignore_db: 'app' } }, needsCopy: true }),
  lost('ignore_server_ids', { only: /mariadb|8\.0/, replica: { source: { IGNORE_SERVER_IDS: ['($ID)', '()'] } } }),
  {
    name: 'ignore_server_ids, which the server refuses',
    only: /8\.4|mysql-9/,
    replica: { source: { IGNORE_SERVER_IDS: ['($ID)', '()'] }, isRefused: true },
  },
  lost('do_domain_ids', { only: maria, replica: { source: { DO_DOMAIN_IDS: ['(7)', '()'] } } }),
  lost('ignore_domain_ids', { only: maria, replica: { source: { IGNORE_DOMAIN_IDS: ['(0)', '()'] } } }),
  ...['FILTER_ON_SLAVE', 'FILTER_ON_MASTER'].map(value =>
    lost(
      `replicate_events_marked_for_skip ${value}`,
      {
        only: maria,
        replica: { set: { replicate_events_marked_for_skip: value } },
        session: ['SET skip_replication=1'],
        tries: ['skip_replication'],
      },
      'marked_for_skip',
    ),
  ),
  lost('skip_errors', { replica: { options: { slave_skip_errors: '1062,1032' }, run: conflict } }),
  lost('exec_mode', {
    replica: {
      set: { slave_exec_mode: 'IDEMPOTENT' },
      run: ['SET sql_log_bin=0', 'DELETE FROM app.t WHERE id = 0'],
    },
  }),
  lost('type_conversions', {
    replica: {
      set: { slave_type_conversions: "'ALL_LOSSY'" },
      run: ['SET sql_log_bin=0', 'ALTER TABLE app.t MODIFY text VARCHAR(9)'],
    },
  }),
  lost('skip_counter', { only: maria, replica: { set: { sql_slave_skip_counter: '3' } } }),
  { name: 'skip_counter', only: mysql, replica: { set: { sql_slave_skip_counter: '3' } } },
  lost('server_id', { primary: { run: ['SET GLOBAL server_id=$REPLICA_ID'] }, tries: ['server_id'], needsCopy: true }),
  lost('gtid_purged', {
    only: mysql,
    replica: { set: { gtid_purged: "'+$UUID:$NEXT'" }, isLive: true },
    needsCopy: true,
  }),
  lost('binlog_format', { primary: { set: { binlog_format: 'STATEMENT' } } }),
  lost('init_connect', { primary: { set: { init_connect: "'SET sql_log_bin=0'" } } }),
  lost('default_storage_engine', { only: mysql, replica: { set: { default_storage_engine: 'BLACKHOLE' } } }),
  {
    name: 'default_storage_engine',
    only: maria,
    replica: { set: { default_storage_engine: 'Aria' } },
  },
  {
    name: 'binlog_error_action',
    only: mysql,
    primary: { set: { binlog_error_action: 'IGNORE_ERROR' } },
    refused: /binlog_error_action=/,
  },
  {
    name: 'wait_for_replica_count',
    only: mysql,
    primary: { set: { rpl_semi_sync_master_wait_for_replica_count: '2' } },
    refused: /wait_for_replica_count=2/,
  },
  {
    name: 'semi-sync off on the replica',
    replica: { set: { rpl_semi_sync_slave_enabled: 'OFF' } },
  },
  {
    name: 'log_bin',
    primary: { options: { skip_log_bin: '' } },
    tries: ['log_bin'],
    refused: /log_bin is off/,
  },
  {
    name: 'gtid_mode',
    only: mysql,
    primary: { run: ['SET GLOBAL gtid_mode=ON_PERMISSIVE', 'SET GLOBAL gtid_mode=OFF_PERMISSIVE'] },
    tries: ['gtid_mode'],
    refused: /gtid_mode is off/,
  },
  {
    name: 'an applier without privileges',
    only: mysql,
    replica: {
      source: {
        PRIVILEGE_CHECKS_USER: ["looker@'%'", 'NULL'],
        REQUIRE_TABLE_PRIMARY_KEY_CHECK: ['ON', 'STREAM'],
      },
    },
    refused: /replication stopped/,
  },
  {
    name: 'what Tandem sets back',
    primary: {
      set: {
        rpl_semi_sync_master_timeout: '1',
        rpl_semi_sync_master_wait_point: 'AFTER_COMMIT',
        rpl_semi_sync_master_wait_no_slave: 'OFF',
        rpl_semi_sync_master_enabled: 'OFF',
      },
    },
    replica: { set: { super_read_only: 'OFF', read_only: 'OFF' } },
  },
  {
    name: 'filters on the server on which they do not act yet',
    primary: { options: { replicate_ignore_db: 'app', performance_schema: 'ON' } },
    replica: { options: { binlog_ignore_db: 'other' } },
    warns: /replicate_ignore_db=app.*binlog_ignore_db=other|binlog_ignore_db=other.*replicate_ignore_db=app/s,
  },
  {
    name: 'nothing waits for a disk',
    primary: { set: { innodb_flush_log_at_trx_commit: '2', innodb_flush_log_at_timeout: '60', sync_binlog: '0' } },
    replica: { set: { sync_binlog: '0', sync_relay_log: '0', sync_relay_log_info: '0', sync_master_info: '0' } },
    warns: /innodb_flush_log_at_trx_commit=2/,
  },
  {
    name: 'other forms of events',
    primary: {
      set: {
        binlog_row_image: 'MINIMAL',
        binlog_row_metadata: 'FULL',
        binlog_row_value_options: 'PARTIAL_JSON',
        binlog_rows_query_log_events: 'ON',
        binlog_annotate_row_events: 'OFF',
        binlog_checksum: 'NONE',
        binlog_transaction_compression: 'ON',
        binlog_alter_two_phase: 'ON',
        binlog_legacy_event_pos: 'ON',
        binlog_large_commit_threshold: '10485760',
        log_bin_compress: 'ON',
        master_verify_checksum: 'ON',
        gtid_domain_id: '5',
        xa_detach_on_prepare: 'OFF',
      },
    },
    replica: {
      set: {
        slave_sql_verify_checksum: 'OFF',
        slave_compressed_protocol: 'OFF',
        slave_rows_search_algorithms: "'TABLE_SCAN'",
        slave_run_triggers_for_rbr: 'YES',
        slave_ddl_exec_mode: 'STRICT',
        gtid_ignore_duplicates: 'ON',
        gtid_strict_mode: 'OFF',
        init_slave: "'SET sql_mode=DEFAULT'",
      },
      source: { GTID_ONLY: ['0', '0'], REQUIRE_ROW_FORMAT: ['1', '0'] },
    },
  },
  { name: 'old row events', only: /8\.0/, primary: { set: { log_bin_use_v1_row_events: 'ON' } } },
  {
    name: 'old row events with partial JSON',
    only: /8\.0/,
    primary: { set: unreadable },
    refused: /replication stopped at a transaction that failed \(13121\)/,
  },
  {
    name: 'old row events with partial JSON, compressed: the applier ends without an error number',
    only: /8\.0/,
    primary: { set: { ...unreadable, binlog_transaction_compression: 'ON' } },
    // Otherwise the primary would not start after its crash: it cannot read that binary log either.
    afterwards: ['FLUSH BINARY LOGS'],
    refused: /replication stopped by itself/,
  },
  {
    name: 'small logs, commits in groups, and parallel appliers',
    primary: {
      set: {
        max_binlog_size: '4096',
        binlog_expire_logs_seconds: '3600',
        binlog_commit_wait_count: '2',
        binlog_commit_wait_usec: '1000',
        binlog_group_commit_sync_delay: '1000',
        binlog_group_commit_sync_no_delay_count: '2',
        binlog_order_commits: 'OFF',
        binlog_transaction_dependency_tracking: 'WRITESET',
        replication_sender_observe_commit_only: 'ON',
      },
    },
    replica: {
      set: {
        max_relay_log_size: '4096',
        relay_log_purge: 'OFF',
        slave_parallel_workers: '3',
        slave_parallel_threads: '3',
        slave_domain_parallel_threads: '2',
        slave_parallel_mode: 'aggressive',
        slave_parallel_type: "'DATABASE'",
        slave_preserve_commit_order: 'OFF',
      },
    },
    tries: ['skip_parallel_replication'],
  },
  {
    name: 'a slow replica',
    replica: {
      set: {
        read_binlog_speed_limit: '16',
        rpl_semi_sync_slave_delay_master: 'ON',
        innodb_replication_delay: '10',
        slave_net_timeout: '30',
        slave_compressed_protocol: 'ON',
      },
      source: {
        MASTER_DELAY: ['1', '0'],
        MASTER_HEARTBEAT_PERIOD: ['1', '2.5'],
        MASTER_COMPRESSION_ALGORITHMS: ["'zlib'", "'uncompressed'"],
      },
    },
  },
  {
    name: 'options of the replica',
    primary: { options: { flashback: '' } },
    replica: {
      options: {
        relay_log_recovery: 'ON',
        relay_log_space_limit: '1M',
        log_slave_updates: 'OFF',
        replicate_annotate_row_events: 'OFF',
        replicate_same_server_id: 'ON',
      },
    },
  },
  {
    name: 'positions in files instead of GTIDs',
    replica: { source: { MASTER_USE_GTID: ['no', 'slave_pos'], MASTER_AUTO_POSITION: ['0', '1'] } },
  },
  {
    name: 'an event that is too large for the replica',
    replica: { set: { slave_max_allowed_packet: '1024' } },
    session: ["INSERT INTO app.large (text) VALUES (REPEAT('x', 100000))"],
    refused: /replication stopped/,
  },
]
