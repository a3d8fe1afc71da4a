# Alerts for one cluster of hellojohn. What each means and what to do: docs/operate/alerts.md.
#
# They expect the scrape job `hellojohn`, with /metrics of each node as a target.
# Where one Prometheus watches several clusters, give each a label and add it to every aggregation.
# Times and limits are where to begin. Nothing here was tuned on an installation; yours tells better ones.
#
# Alerts about a node's own health leave permanent learners out. `last_over_time` still knows one that no longer answers.
groups:
  - name: hellojohn-cluster
    rules:
      - alert: HellojohnDown
        expr: >-
          up{job="hellojohn"} == 0
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[7d]) == 1
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} does not answer" }
      - alert: HellojohnNotReady
        expr: >-
          hellojohn_ready == 0
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[1h]) == 1
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} is not ready" }
      - alert: HellojohnNobodyReady
        expr: (sum(hellojohn_ready) or vector(0)) == 0
        for: 30s
        labels: { severity: critical }
        annotations: { summary: "No node is ready: nobody can log in" }
      - alert: HellojohnNoLeader
        expr: (max(hellojohn_raft_role{role=~"leader|single"}) or vector(0)) == 0
        for: 30s
        labels: { severity: critical }
        annotations: { summary: "No node leads: administrators cannot write" }
      - alert: HellojohnNoQuorum
        expr: >-
          hellojohn_raft_quorum_ok == 0
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[1h]) == 1
        for: 30s
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} is not in touch with a leader and a quorum" }
      - alert: HellojohnServesOldState
        expr: hellojohn_raft_quorum_silence_seconds > 900 and hellojohn_ready == 1
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} serves users with a configuration that is {{ $value | humanizeDuration }} old" }
      - alert: HellojohnLeaderChanges
        expr: >-
          max(changes(hellojohn_raft_term[30m])
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[1h]) == 1) > 3
        labels: { severity: warning }
        annotations: { summary: "The leader changed {{ $value }} times in half an hour" }
      - alert: HellojohnPeerSilent
        # Only the leader hears from everybody all the time.
        expr: >-
          hellojohn_raft_peer_last_contact_seconds > 30 and on (instance) hellojohn_raft_role{role="leader"} == 1
          unless on (instance, peer) hellojohn_raft_peer_permanent_learner == 1
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "The leader has not heard from {{ $labels.peer }} for {{ $value }} s" }
      - alert: HellojohnPeerLags
        # Only the leader knows it. A silent peer has an alert of its own.
        expr: hellojohn_raft_peer_lag_seconds > 30 and hellojohn_raft_peer_last_contact_seconds <= 30
        for: 2m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.peer }} is {{ $value | humanizeDuration }} behind the leader" }
      - alert: HellojohnClockOff
        # Only the leader knows it. Where every peer is off, it is the leader that is.
        expr: abs(hellojohn_raft_peer_clock_ahead_seconds) > 1
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "The clocks of {{ $labels.peer }} and the leader differ by {{ $value }} s" }
      - alert: HellojohnBehind
        expr: >-
          scalar(max(hellojohn_raft_commit_index)) - hellojohn_raft_applied_index > 1000
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[1h]) == 1
        for: 2m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} lacks {{ $value }} entries" }
      - alert: HellojohnLearner
        expr: hellojohn_raft_role{role="learner"} == 1 unless on (instance) hellojohn_raft_permanent_learner == 1
        for: 30m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} has no vote" }
      - alert: HellojohnStateDiffers
        # The second part tells of a node that has begun anew between two scrapes.
        expr: >-
          (hellojohn_raft_state_differs == 1 or increase(hellojohn_raft_state_differences_total[1h]) > 0)
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[1h]) == 1
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} and other nodes have different states" }
      - alert: HellojohnFormatHeldUp
        # Some build knows more than the cluster writes, and the leader has not raised it, although its day is over.
        expr: >-
          hellojohn_raft_format_known > hellojohn_raft_format
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[1h]) == 1
        for: 26h
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} was upgraded, and the cluster still writes an older format" }
      - alert: HellojohnConnectionsRefused
        expr: >-
          increase(hellojohn_raft_connections_refused_total[10m]) > 0
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[1h]) == 1
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} turns peers down ({{ $labels.reason }})" }
      - alert: HellojohnCertificateEnds
        expr: >-
          hellojohn_raft_certificate_not_after_seconds - time() < 14 * 86400
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[1h]) == 1
        labels: { severity: warning }
        annotations: { summary: "The peer certificate of {{ $labels.instance }}, or one behind it, ends in less than two weeks" }
      - alert: HellojohnCertificateEndsVerySoon
        expr: >-
          hellojohn_raft_certificate_not_after_seconds - time() < 2 * 86400
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[1h]) == 1
        labels: { severity: critical }
        annotations: { summary: "The peer certificate of {{ $labels.instance }}, or one behind it, ends in less than two days" }

  - name: hellojohn-upkeep
    rules:
      - alert: HellojohnBackupOld
        # For a daily backup.
        expr: time() - max(hellojohn_backup_last_success_timestamp_seconds > 0) > 26 * 3600
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "The last good backup is {{ $value | humanizeDuration }} old" }
      - alert: HellojohnNoBackup
        expr: max(hellojohn_backup_last_success_timestamp_seconds) == 0
        for: 26h
        labels: { severity: warning }
        annotations: { summary: "No backup was ever made" }
      - alert: HellojohnMasterKeyChangeUnfinished
        expr: max(hellojohn_secondary_master_keys) > 0
        for: 7d
        labels: { severity: warning }
        annotations: { summary: "Nodes have had a secondary master key for a week" }
      - alert: HellojohnSweepFails
        # The nodes take turns, and an unused database of a tenant is swept every five minutes.
        expr: sum by (kind) (increase(hellojohn_sweep_failures_total[15m])) > 0
        for: 30m
        labels: { severity: warning }
        annotations: { summary: "The sweep {{ $labels.kind }} keeps failing" }
      - alert: HellojohnRestarts
        # A change of the master keys takes three restarts.
        expr: >-
          changes(process_start_time_seconds{job="hellojohn"}[30m]) > 3
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[1h]) == 1
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} restarted {{ $value }} times in half an hour" }
      - alert: HellojohnDescriptorsRunOut
        expr: >-
          process_open_fds{job="hellojohn"} / process_max_fds > 0.9
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[1h]) == 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors" }

  - name: hellojohn-disk
    rules:
      - alert: HellojohnDiskFills
        expr: >-
          hellojohn_disk_available_bytes < 1e9
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[1h]) == 1
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "The disk of {{ $labels.instance }} has {{ $value | humanize1024 }}B left" }
      - alert: HellojohnSyncSlow
        expr: >-
          histogram_quantile(0.99, sum by (instance, le) (rate(hellojohn_raft_fsync_seconds_bucket[10m]))) > 0.1
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[1h]) == 1
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "One sync in a hundred takes {{ $value }} s or more on {{ $labels.instance }}" }
      - alert: HellojohnLogSpace
        expr: >-
          hellojohn_raft_log_space_alarm == 1
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[1h]) == 1
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "The log of {{ $labels.instance }} takes far more disk than it holds" }
      - alert: HellojohnFilesBehind
        expr: >-
          hellojohn_fs_degraded == 1
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[1h]) == 1
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} cannot write tenants/ or keys/" }
      - alert: HellojohnFilesTouched
        expr: >-
          (increase(hellojohn_fs_repairs_total[1h]) > 0 or delta(hellojohn_fs_quarantined[1h]) > 0)
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[1h]) == 1
        labels: { severity: warning }
        annotations: { summary: "Somebody touched the files of {{ $labels.instance }}" }

  - name: hellojohn-people
    rules:
      - alert: HellojohnErrors
        expr: >-
          sum(rate(hellojohn_http_requests_total{status=~"5..", route!="/readyz"}[5m]))
          / sum(rate(hellojohn_http_requests_total{route!~"/readyz|/livez|/metrics"}[5m])) > 0.01
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "{{ $value | humanizePercentage }} of the requests end in 5xx" }
      - alert: HellojohnDatabaseUnavailable
        expr: >-
          hellojohn_db_unavailable == 1
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[1h]) == 1
        for: 30s
        labels: { severity: critical }
        annotations: { summary: "Nobody can log in at {{ $labels.instance }}: PostgreSQL ({{ $labels.reason }})" }
      - alert: HellojohnTenantDatabaseUnavailable
        expr: hellojohn_db_tenant_outages > 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "The own databases of {{ $value }} tenants commit nothing for {{ $labels.instance }}" }
      - alert: HellojohnNoSynchronousStandby
        expr: hellojohn_db_no_synchronous_standby == 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Commits of {{ $labels.instance }} wait for no PostgreSQL standby: a failover can lose them" }
      - alert: HellojohnStandbyLost
        # The median, because a standby without its WAL connects for moments. The second part is for nodes that expect no number.
        expr: >-
          quantile_over_time(0.5, hellojohn_db_standbys[5m]) < hellojohn_db_expected_standbys
          or hellojohn_db_standbys < max_over_time(hellojohn_db_standbys[1d])
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "PostgreSQL has only {{ $value }} standbys left, as {{ $labels.instance }} sees it" }
      - alert: HellojohnSecondSiteLags
        expr: max(hellojohn_second_site_lag_seconds) > 30 and max(hellojohn_second_site_connected) == 1
        for: 2m
        labels: { severity: warning }
        annotations: { summary: "The database of the second site is {{ $value | humanizeDuration }} behind" }
      - alert: HellojohnSecondSiteLost
        # A node reports NaN for what it cannot know, and `max` leaves that out.
        expr: max(hellojohn_second_site_connected) == 0 or max(hellojohn_second_site_learner_silence_seconds) > 30
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "The database or the control plane of the second site does not follow the first" }
      - alert: HellojohnKeystoreFailed
        expr: >-
          hellojohn_keystore_failed == 1
          unless on (instance) last_over_time(hellojohn_raft_permanent_learner[1h]) == 1
        for: 30s
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} has another master key than the one that sealed the secrets" }
      - alert: HellojohnDatabaseOfOtherCluster
        expr: hellojohn_db_of_other_cluster == 1
        for: 30s
        labels: { severity: critical }
        annotations: { summary: "The database of {{ $labels.instance }} belongs to another cluster" }
      - alert: HellojohnDatabaseWentBack
        # The counter also shows a loss whose sessions were ended at once.
        expr: max(hellojohn_db_lost_time_databases) > 0 or sum(increase(hellojohn_db_went_back_total[15m])) > 0
        labels: { severity: critical }
        annotations: { summary: "A user database has gone back in time and lost writes" }
      - alert: HellojohnDatabaseConnectionsRefused
        expr: increase(hellojohn_db_connections_refused_total[10m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "PostgreSQL allows {{ $labels.instance }} fewer connections than it wants" }
      - alert: HellojohnDatabaseBusy
        # One tenant's share: four fifths of POSTGRES_MAX_OPEN_CONNS.
        expr: hellojohn_db_pool_connections{state="in_use"} >= 16
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Nearly all connections of {{ $labels.instance }} to PostgreSQL are in use" }
      - alert: HellojohnHashingBusy
        # 64 may wait; one more is answered 503 `busy`.
        expr: avg_over_time(hellojohn_hash_queue_waiting[5m]) > 16
        labels: { severity: warning }
        annotations: { summary: "Logins wait for password hashing on {{ $labels.instance }}" }
      - alert: HellojohnLoginsRefused
        expr: >-
          sum(rate(hellojohn_auth_events_total{action="user.login", outcome="refused"}[10m])) > 1
          and sum(rate(hellojohn_auth_events_total{action="user.login", outcome="refused"}[10m]))
          > (sum(rate(hellojohn_auth_events_total{action="user.login", outcome="ok"}[10m])) or vector(0))
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "More logins are refused than succeed" }
      - alert: HellojohnRateLimited
        expr: sum by (pool) (rate(hellojohn_rate_limited_total[5m])) > 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $value }} requests a second are refused by the limit {{ $labels.pool }}" }
      - alert: HellojohnRedisDown
        # Absent where CACHE_KIND is memory.
        expr: hellojohn_redis_up == 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} counts rate limits without Redis" }
      - alert: HellojohnMailWaits
        expr: max(hellojohn_mail_oldest_waiting_seconds) > 600
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "A mail has waited for {{ $value | humanizeDuration }}" }
      - alert: HellojohnMailSenderRefused
        # An email is tried again within three minutes, so a lasting refusal of the sender shows in every window.
        expr: sum by (server) (increase(hellojohn_mail_sender_refusals_total[4m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The {{ $labels.server }}'s mail server refuses the sender; emails stay queued" }
      - alert: HellojohnMailDropped
        expr: sum by (outcome) (increase(hellojohn_mail_total{outcome=~"expired|rejected|unreadable"}[1h])) > 5
        labels: { severity: warning }
        annotations: { summary: "Mails are given up: {{ $labels.outcome }}" }
      - alert: HellojohnSmsWaits
        expr: max(hellojohn_sms_oldest_waiting_seconds) > 60
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "An SMS has waited for {{ $value | humanizeDuration }}" }
      - alert: HellojohnSmsDropped
        expr: sum by (outcome) (increase(hellojohn_sms_total{outcome=~"expired|rejected|unreadable|limit_day"}[1h])) > 5
        labels: { severity: warning }
        annotations: { summary: "SMS are not sent: {{ $labels.outcome }}" }
      - alert: HellojohnDirectoryFails
        expr: sum(increase(hellojohn_directory_logins_total{outcome="provider_failed"}[10m])) > 2
        labels: { severity: warning }
        annotations: { summary: "Logins fail because an LDAP directory is unavailable" }
      - alert: HellojohnHookFails
        expr: sum by (hook) (increase(hellojohn_hook_calls_total{outcome=~"failed|busy"}[10m])) > 2
        labels: { severity: warning }
        annotations: { summary: "A tenant's {{ $labels.hook }} hook fails" }
      - alert: HellojohnWebhookWaits
        expr: max(hellojohn_webhook_oldest_waiting_seconds) > 3600
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "A webhook's message has waited for {{ $value | humanizeDuration }}" }
      - alert: HellojohnWebhookDisabled
        # Only the leader counts them, so the window bridges an election.
        expr: max(max_over_time(hellojohn_webhooks_disabled[5m])) > 0
        labels: { severity: warning }
        annotations: { summary: "{{ $value }} webhooks are switched off" }
      - alert: HellojohnWebhookDropped
        expr: sum(increase(hellojohn_webhook_messages_total{outcome="dropped"}[1h])) > 0
        labels: { severity: warning }
        annotations: { summary: "A webhook's backlog is full, and messages are lost" }
      - alert: HellojohnAuditRowsRefused
        expr: sum(increase(hellojohn_webhook_messages_total{outcome="refused"}[1h])) > 0
        labels: { severity: warning }
        annotations: { summary: "A log collector has refused audit rows" }
      - alert: HellojohnProvisioningPaused
        expr: max(hellojohn_provisioning_paused) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Outbound SCIM waits for an administrator at {{ $value }} applications" }
      - alert: HellojohnProvisioningFails
        expr: max(hellojohn_provisioning_failing) > 0
        for: 30m
        labels: { severity: warning }
        annotations: { summary: "Outbound SCIM fails at {{ $value }} applications" }
      - alert: HellojohnProvisioningEnabledThere
        expr: max(hellojohn_provisioning_enabled_there) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Accounts of leavers were enabled again at {{ $value }} applications" }
      - alert: HellojohnProvisioningReadFails
        # A failed read is repeated after an hour, so a lasting failure shows in every window.
        expr: sum(increase(hellojohn_provisioning_rechecks_total{outcome="failed"}[2h])) > 0
        for: 4h
        labels: { severity: warning }
        annotations: { summary: "Outbound SCIM cannot check that the accounts of leavers are still disabled" }
      - alert: HellojohnBulkChangeStalled
        expr: max(hellojohn_bulk_change_stalled_seconds) > 600
        labels: { severity: warning }
        annotations: { summary: "A bulk change has made no progress for ten minutes" }
      - alert: HellojohnTokenReused
        expr: sum(increase(hellojohn_auth_events_total{action="token.reuse"}[1h])) > 0
        labels: { severity: warning }
        annotations: { summary: "A refresh token was used again after its successor" }
