/** The keywords of keepalived that become nothing in Tandem's files, and what the import says about each. */
import type { Rule, Rules } from './blocks.ts'
import type { Findings } from './findings.ts'
import type { FindingLevel } from './model.ts'

type Scope = 'top' | 'global' | 'instance' | 'group'

/** The keywords of each scope, with blanks between them. `{` after a keyword: it has a block. */
interface Row extends Partial<Record<Scope, string>> {
  readonly level: FindingLevel
  readonly kind: string
  readonly text: string
  readonly fix?: string
}

const each = (prefixes: string, endings: string): string =>
  prefixes
    .split(' ')
    .flatMap(prefix => endings.split(' ').map(ending => `${prefix}_${ending}`))
    .join(' ')

const garp =
  'master_delay master_repeat master_refresh master_refresh_repeat lower_prio_delay lower_prio_repeat extra_if'
const sockets = 'vrrp_netlink_cmd vrrp_netlink_monitor lvs_netlink_cmd lvs_netlink_monitor process_monitor'

const rows: readonly Row[] = [
  {
    level: 'refusal',
    kind: 'virtual-mac',
    text: 'Tandem has no virtual MAC address or interface: it announces the address with the MAC address of the node',
    fix: 'if the network follows gratuitous ARP, remove the line, and see that keepalived works without it',
    instance: 'use_vmac use_vmac_addr use_ipvlan',
  },
  {
    level: 'refusal',
    kind: 'namespace',
    text: 'Tandem works only in the main network namespace and routing table',
    fix: 'leave this pair to keepalived',
    top: 'net_namespace',
    instance: 'vrf',
  },
  {
    level: 'refusal',
    kind: 'tracker',
    text: 'Tandem has only checks that pass or fail',
    fix: 'write a vrrp_script that tests the same, and name it in track_script',
    instance: 'track_file{ track_bfd{',
    group: 'track_file{ track_bfd{',
  },
  {
    level: 'task',
    kind: 'not-carried',
    text: 'these are not carried over, so the holder of the address will lack them',
    fix: 'set them in the network configuration of both nodes; or write a resource after the address in haresources: the OCF agent Route, IPsrcaddr, or a script',
    instance: 'virtual_routes{ virtual_rules{',
  },
  {
    level: 'task',
    kind: 'not-carried',
    text: 'these do not move, and are not carried over',
    fix: 'set them in the network configuration of the node',
    top: 'static_ipaddress{ static_routes{ static_rules{',
  },
  {
    level: 'task',
    kind: 'not-carried',
    text: 'Tandem writes no changes into a pipe',
    fix: 'write a notify script in its place',
    global: `notify_fifo notify_fifo_script ${each('vrrp', 'notify_fifo notify_fifo_script')}`,
  },
  {
    level: 'task',
    kind: 'not-carried',
    text: 'Tandem does not run this script',
    fix: 'run it from a systemd unit',
    global: 'startup_script shutdown_script',
  },
  {
    level: 'difference',
    kind: 'no-event',
    text: 'Tandem has no such event, so nothing is called for it',
    global: 'vrrp_notify_priority_changes',
    instance: 'notify_deleted notify_master_rx_lower_pri notify_priority_changes',
    group: 'notify_priority_changes',
  },
  {
    level: 'difference',
    kind: 'monitoring',
    text: 'Tandem has neither SNMP nor D-Bus',
    fix: 'let the monitoring ask tandem status',
    global: `snmp_socket enable_traps enable_dbus ${each('enable_snmp', 'vrrp keepalived rfc rfcv2 rfcv3 checker')}`,
  },
  {
    level: 'difference',
    kind: 'carrier',
    text: 'Tandem always moves a group away from a node whose interface for the address has no carrier',
    instance: 'dont_track_primary',
  },
  {
    level: 'difference',
    kind: 'accept',
    text: 'keepalived drops packets to the address itself; with Tandem the host answers them',
    fix: 'if it must not, write a rule for the firewall',
    instance: 'no_accept',
  },
  {
    level: 'difference',
    kind: 'times',
    text: 'Tandem does not wait like this',
    fix: 'tandem timing says which times suit the servers',
    top: 'interface_up_down_delays{',
    global: 'vrrp_startup_delay vrrp_delay_after_boot vrrp_down_timer_adverts',
    instance: 'down_timer_adverts',
  },
  {
    level: 'idle',
    kind: 'garp',
    text: 'Tandem has its own times for gratuitous ARP',
    top: 'garp_group{',
    global: `${each('vrrp_garp', `${garp} interval`)} vrrp_gna_interval vrrp_min_garp vrrp_vmac_garp_intvl`,
    instance: `${each('garp', garp)} vmac_garp_intvl`,
  },
  {
    level: 'idle',
    kind: 'vrrp',
    text: 'Tandem speaks no VRRP',
    top: 'bfd_instance{ linkbeat_interfaces{ linkbeat_use_polling',
    global: `${each('vrrp', 'mcast_group4 mcast_group6 check_unicast_src skip_check_adv_addr lower_prio_no_advert')}
      ${each('vrrp', 'higher_prio_send_advert owner_ignore_adverts iptables ipsets rx_bufs_policy rx_bufs_multiplier')}
      ${each('nftables', 'priority ifindex counters')} v3_checksum_as_v2 disable_local_igmp log_unknown_vrids
      vmac_prefix vmac_addr_prefix`,
    instance: `native_ipv6 unicast_ttl unicast_fault_no_peer check_unicast_src old_unicast_checksum mcast_dst_ip
      track_src_ip v3_checksum_as_v2 skip_check_adv_addr lower_prio_no_advert higher_prio_send_advert owner_ignore_adverts
      timer_expired_backup thread_timer_expired kernel_rx_buf_size linkbeat_use_polling vmac_xmit_base promote_secondaries
      no_virtual_ipaddress accept`,
  },
  { level: 'idle', kind: 'key', text: 'Tandem signs its heartbeats with a new key', instance: 'auth_hmac{' },
  {
    level: 'idle',
    kind: 'ipvs',
    text: 'Only for virtual_server',
    top: 'virtual_server_group{ SSL{ net_namespace_ipvs',
    global: `${each('lvs', 'timeouts flush_on_stop flush_onstop notify_fifo notify_fifo_script')} nftables_ipvs
      ${each('nftables_ipvs', 'priority start_fwmark')} ${each('snmp', 'vs_stats_update_interval rs_stats_update_interval')}
      smtp_alert_checker checker_log_all_failures rs_init_notifies no_checker_emails`,
  },
  {
    level: 'idle',
    kind: 'unused',
    text: 'Only for other lines that are not carried over',
    top: 'track_file{ vrrp_track_file{ track_group{',
    global: 'default_interface startup_script_timeout shutdown_script_timeout fifo_write_vrrp_states_on_reload',
  },
  {
    level: 'idle',
    kind: 'mail',
    text: 'Tandem words and sends its mails in its own way',
    global: 'notification_email_from smtp_helo_name smtp_connect_timeout no_email_faults',
  },
  {
    level: 'idle',
    kind: 'process',
    text: 'Only for keepalived itself',
    top: 'instance use_pid_dir child_wait_time namespace_with_ipsets',
    global: `router_id dynamic_interfaces process_names process_name use_symlink_paths umask random_seed
      ${each('vrrp checker bfd', 'process_name priority no_swap rt_priority cpu_affinity rlimit_rttime rlimit_rtime')}
      ${each(sockets, 'rcv_bufs rcv_bufs_force')} ${each('reload', 'check_config time_file repeat file')}
      ${each('stats json', 'dump_file')} lvs_process_name max_auto_priority min_auto_priority_delay include_check
      set_supplementary_groups config_save_dir tmp_config_directory data_use_instance json_version iproute_usr_dir
      iproute_etc_dir dbus_service_name dbus_no_interface_name`,
    instance: 'debug',
  },
]

export const otherKeywords = (scope: Scope, findings: Findings): Rules =>
  Object.fromEntries(
    rows.flatMap(({ level, kind, text, fix, [scope]: keywords = '' }) =>
      (keywords.match(/\S+/g) ?? []).map((word): [string, Rule] => [
        word.replace('{', ''),
        { hasBlock: word.endsWith('{'), read: ({ at }) => findings[level](kind, at, text, fix) },
      ]),
    ),
  )
